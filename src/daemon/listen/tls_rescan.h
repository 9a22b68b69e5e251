/* tls_rescan - schedules scans for changed TLS files on a worker thread, so that a slow or hung
 * disk never blocks the event loop and its Raft heartbeats.
 *
 * A new connection waits for a scan that started at most TLS_RESCAN_FRESH_MS before the connection
 * arrived, so a changed file applies to the next connection. If a scan takes longer than
 * TLS_RESCAN_WAIT_MS, connections continue with the previously loaded files. */
#ifndef MOAT_DAEMON_LISTEN_TLS_RESCAN_H
#define MOAT_DAEMON_LISTEN_TLS_RESCAN_H

#include "core/base/list.h"
#include "core/env/env.h"
#include "core/env/layer.h"

#define TLS_RESCAN_FRESH_MS 10u
#define TLS_RESCAN_WAIT_MS  2000u

struct tls_rescan;

/* The steps of one scan for changed TLS files. Only one scan runs at a time. */
struct tls_rescan_ops {
    void (*prepare)(struct tls_rescan *r); /* runs on the event loop, before read */
    void (*read)(struct tls_rescan *r);    /* runs on a worker thread */
    void (*apply)(struct tls_rescan *r);   /* runs on the event loop, after read */
    void (*overdue)(struct tls_rescan *r); /* runs on the event loop if read takes too long */
};

struct tls_rescan {
    const struct tls_rescan_ops *ops;
    struct env *env;
    struct job job;
    struct timer deadline;
    bool busy;
    bool again;        /* start another scan when the running one finishes */
    uint64_t begun_ns; /* start time of the most recent scan */
    struct list waiting;
    struct list waiting_next;
};

void tls_rescan_init(struct tls_rescan *r, struct env *env, const struct tls_rescan_ops *ops);
/* Start a scan for changed TLS files now, or as soon as the running scan finishes. */
void tls_rescan_request(struct tls_rescan *r);
/* Return the lowest protocol layer for a new connection. `make` creates the TLS layer, either
 * immediately or after the check for changed TLS files has finished. */
struct layer *tls_rescan_admit(struct tls_rescan *r, struct layer *(*make)(void *arg), void *arg);
/* Wait until all requested scans have finished. r may be zero-initialized. */
void tls_rescan_drain(struct tls_rescan *r);

#endif
