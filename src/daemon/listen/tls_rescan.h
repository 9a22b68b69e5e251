/* tls_rescan - reads TLS files again on a worker, so that a slow or hung disk never stops the event
 * loop, and with it the heartbeats.
 *
 * A new connection waits for a scan that began at most TLS_RESCAN_FRESH_MS before it arrived, so a
 * changed file applies to the very next connection. If a scan takes longer than TLS_RESCAN_WAIT_MS,
 * connections go on with what was read before. */
#ifndef MOAT_DAEMON_LISTEN_TLS_RESCAN_H
#define MOAT_DAEMON_LISTEN_TLS_RESCAN_H

#include "core/base/list.h"
#include "core/env/env.h"
#include "core/env/layer.h"

#define TLS_RESCAN_FRESH_MS 10u
#define TLS_RESCAN_WAIT_MS  2000u

struct rescan;

/* The steps of one scan. Only one scan runs at a time. */
struct tls_rescan_ops {
    void (*prepare)(struct rescan *r); /* on the loop */
    void (*read)(struct rescan *r);    /* on the worker */
    void (*apply)(struct rescan *r);   /* on the loop */
    void (*overdue)(struct rescan *r); /* on the loop: read has not returned in time */
};

struct rescan {
    const struct tls_rescan_ops *ops;
    struct env *env;
    struct job job;
    struct timer deadline;
    bool busy;
    bool again;        /* another scan follows this one */
    uint64_t begun_ns; /* of the running scan, or the last */
    struct list waiting;
    struct list waiting_next;
};

void tls_rescan_init(struct rescan *r, struct env *env, const struct tls_rescan_ops *ops);
/* Start a scan now, or after the one that is running. */
void tls_rescan_request(struct rescan *r);
/* The bottom layer of a new connection: what make returns, now or after a scan. */
struct layer *tls_rescan_admit(struct rescan *r, struct layer *(*make)(void *arg), void *arg);
/* Wait for the scans that were requested. {0} is fine. */
void tls_rescan_drain(struct rescan *r);

#endif
