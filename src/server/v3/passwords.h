/* passwords - schedules password hashing and verification on worker threads. Private to src/server.
 *
 * At most API_PASSWORDS_CONCURRENT jobs run at the same time; the others wait in a user_queue. A
 * flood of wrong passwords for one user therefore does not keep other users from logging in. */
#ifndef MOAT_SERVER_V3_PASSWORDS_H
#define MOAT_SERVER_V3_PASSWORDS_H

#include "server/v3/inner.h"

struct password_job;

struct password_job_ops {
    /* Return true if no client is waiting for the job any more. */
    bool (*gone)(struct password_job *j);
    /* Called instead of the job's `then` callback if the client has disconnected, too many jobs are
     * waiting, or the server is stopping. explain may be NULL. */
    void (*reject)(struct password_job *j, enum etcd_error e, const char *explain);
};

/* One password operation; embed it in the request's struct. It counts towards API_PASSWORDS_MAX
 * from password_job_init until password_job_fini. */
struct password_job {
    const struct password_job_ops *ops;
    struct api *api;
    /* The remaining fields are private to passwords.c. */
    struct job job;
    struct user_queue_item item;
    bool hashes; /* a worker is hashing for this job now */
    void (*work)(struct password_job *j);
    void (*then)(struct password_job *j);
};

void password_job_init(struct password_job *j, struct api *a, const struct password_job_ops *ops);
void password_job_fini(struct password_job *j);

/* Queue the password job. When the queue reaches this user, run `work` on a worker thread and
 * afterwards `then` on the event loop. `user` must stay valid until then. If too many jobs are
 * waiting, a job of the user with the most waiting jobs is rejected. The rejected job may be j, so
 * do not use j after this call. */
void password_job_wait(struct password_job *j, struct slice user, uint64_t origin,
                       void (*work)(struct password_job *j), void (*then)(struct password_job *j));
/* Run `work` on a worker thread without queueing, and afterwards `then` on the event loop. Use this
 * function only for work that finishes quickly. */
void password_job_run(struct password_job *j, void (*work)(struct password_job *j),
                      void (*then)(struct password_job *j));

#endif
