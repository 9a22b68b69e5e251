/* worker - runs root's renewal or forwarder as an unprivileged account: `moat join --unprivileged`.
 *
 * Only the worker uses the network. It works on copies of root's client directories, in a temporary
 * directory that the other processes of its account cannot find. Root's process supervises it,
 * keeps the copies current, and takes back the changes that setup/profile/copy.h allows. */
#ifndef MOAT_SETUP_SERVICE_WORKER_H
#define MOAT_SETUP_SERVICE_WORKER_H

#include "setup/command/setup.h"

#define WORKER_ACCOUNT "moat-client" /* "nobody" is used if this account does not exist */

struct worker_task {
    const char *dir; /* the client directory; NULL for the default one */
    bool uses_all;   /* without dir, also use the remembered directories */
    /* The worker's main function, which returns the exit status. Its dir is NULL if the task's is.
     */
    int (*run)(const char *dir, void *arg);
    void *arg;
    /* Optional: the worker calls `ask` first, and root calls `store` with the untrusted answer. */
    void (*ask)(struct buf *answer);
    void (*store)(struct slice answer);
};

/* Return the workers' account, or {0} if the caller cannot switch to it. */
struct account worker_account(struct setup *s);

/* As root, run the task in a worker. Returns the exit status, and frees s. */
int worker_run(struct setup *s, const struct worker_task *task);

#endif
