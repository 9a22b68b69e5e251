/* watch - repeats the check of the member's own sshd (check.h) while the server runs, and reports
 * the result in the log and as a metric.
 *
 * Open SSH connections survive a change to sshd. Without this check, a change that keeps the other
 * members out would show only when they restart. */
#ifndef MOAT_SERVER_SSHD_WATCH_H
#define MOAT_SERVER_SSHD_WATCH_H

#include "core/env/worker.h"
#include "server/sshd/check.h"

#define OWN_SSHD_INTERVAL_S 120u
/* The delay of the first check, and of a check that looks for sshd's start or the record's end. */
#define OWN_SSHD_SOON_S 3u

struct own_sshd_watch { /* {0} is not started */
    struct io_loop *loop;
    struct own_sshd_check settings; /* the caller's fields of each check */
    void (*on_repaired)(struct own_sshd_watch *w);
    struct own_sshd_check check;
    struct timer timer;
    struct job job; /* while `working`, the worker owns `check` and the next two fields */
    bool needs_login;
    bool unrecorded;
    bool working;
    bool again;                   /* another check was requested during this one */
    bool has_passed;              /* at least once */
    enum own_sshd_state previous; /* the result of the previous check */
    enum own_sshd_state reported;
};

/* Start the checks, unless they are started. The strings in `member`, and *w, must stay valid until
 * the loop is freed. `on_repaired` is called when a check passes after a failure. */
void own_sshd_watch_start(struct own_sshd_watch *w, struct io_loop *loop,
                          const struct own_sshd_check *member,
                          void (*on_repaired)(struct own_sshd_watch *w));
/* Check now, unless a failed login has caused a pause. */
void own_sshd_watch_hurry(struct own_sshd_watch *w);
void own_sshd_watch_metrics(const struct own_sshd_watch *w, struct buf *out);
void own_sshd_watch_stop(struct own_sshd_watch *w);

#endif
