/* passwords - turns for what is done with passwords; for the files of this folder only.
 *
 * Workers hash passwords, and compare them with hashes: API_PASSWORDS_NOW at once, the others wait
 * in a user_queue. So wrong passwords for one user do not keep others from logging in. */
#ifndef MOAT_SERVER_V3_PASSWORDS_H
#define MOAT_SERVER_V3_PASSWORDS_H

#include "server/v3/inner.h"

struct password_job;

struct password_job_ops {
    bool (*gone)(struct password_job *j); /* does nobody wait for it any more? */
    /* It ends without its `then`: it is gone, too many wait, or the server stops. explain may be
     * NULL. */
    void (*refuse)(struct password_job *j, enum etcd_error e, const char *explain);
};

/* Embed it. It counts among API_PASSWORDS_MAX from its init to its fini. */
struct password_job {
    const struct password_job_ops *ops;
    struct api *api;
    /* passwords.c's own */
    struct job job;
    struct user_queue_item item;
    bool hashes; /* now, in the pool */
    void (*work)(struct password_job *j);
    void (*then)(struct password_job *j);
};

void password_job_init(struct password_job *j, struct api *a, const struct password_job_ops *ops);
void password_job_fini(struct password_job *j);

/* Run work in the pool when it is this user's turn, and then `then` on the loop. user borrows until
 * that. If too many wait, the user with the most loses a job, which may be this one: do not use j
 * afterwards. */
void password_job_wait(struct password_job *j, struct slice user, uint64_t origin,
                       void (*work)(struct password_job *j), void (*then)(struct password_job *j));
/* The same at once, for work that is short. */
void password_job_run(struct password_job *j, void (*work)(struct password_job *j),
                      void (*then)(struct password_job *j));

#endif
