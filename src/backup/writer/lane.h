/* lane - runs one blocking job at a time on another thread, with its own handle for the store.
 *
 * The writer has a lane for each kind of upload, so that a large base never delays a log. All
 * functions are called on the loop's thread, which must not touch a job's data while it runs. */
#ifndef MOAT_BACKUP_WRITER_LANE_H
#define MOAT_BACKUP_WRITER_LANE_H

#include "backup/store/store.h"

#include <pthread.h>
#include <stdatomic.h>

typedef enum rc lane_job(void *arg, struct backup_store *store, struct err *err);

struct lane {                   /* {0} is valid for lane_close */
    struct backup_store *store; /* owned */
    int wake_fd;                /* an eventfd that is signaled when a job ends; borrowed */
    const char *name;           /* of the thread */
    bool busy;                  /* a job was started, and lane_poll has not returned its result */
    /* Private. */
    lane_job *job;
    void *arg;
    pthread_t thread;
    bool has_thread;
    atomic_bool done;
    enum rc rc;
    struct err err;
};

void lane_start(struct lane *l, lane_job *job, void *arg); /* l must not be busy */
/* Return RC_AGAIN while the job runs or if there is none, and otherwise the job's result, once. */
MUST_USE enum rc lane_poll(struct lane *l, struct err *err);
/* Cancel the job's calls to the store, wait for the job, and close the store. */
void lane_close(struct lane *l);

#endif
