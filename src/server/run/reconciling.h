/* reconciling - runs the reconciler (server/reconcile) in a server with --members-file: reads the
 * file, schedules the steps, and logs why the server waits. */
#ifndef MOAT_SERVER_RUN_RECONCILING_H
#define MOAT_SERVER_RUN_RECONCILING_H

#include "etcd/rpc/rpc.h"
#include "server/reconcile/reconciler.h"
#include "server/run/peer_transport.h"

#define RECONCILING_READ_MS   1000u  /* interval between reads of the file */
#define RECONCILING_QUIET_MS  1000u  /* a shorter wait is not logged */
#define RECONCILING_REMIND_MS 60000u /* interval at which an unchanged reason is logged again */

struct reconciling { /* {0} without --members-file */
    struct reconciler reconciler;
    const struct peer_transport *transport;
    struct rpc_server *rpc; /* serves the peer port while the server has no member */
    uint64_t cluster;       /* with LIFE_ADMITTED: the cluster to join, or 0 to create one */

    struct arena arena;
    struct timer step;
    struct err logged;
    struct err sampled;
    uint64_t sample_ns; /* when the reason is compared with `sampled` again */
    uint64_t remind_ns; /* the same reason is not logged before this time */
    struct {
        struct timer timer;
        struct job job;
        struct members_file file;
        struct err error;
        uint64_t digest; /* of the previous read */
    } read;
};

/* Read the file. Decisions begin with reconciling_resume. */
void reconciling_start(struct reconciling *g, const struct peer_transport *transport,
                       struct http_budget *budget);
/* Decide again. Each lifecycle event of the reconciler suspends the decisions until this call. */
void reconciling_resume(struct reconciling *g);
/* Stop deciding, before the member or the connections are closed. */
void reconciling_disconnect(struct reconciling *g);
void reconciling_fini(struct reconciling *g);

static inline bool reconciling_is_on(const struct reconciling *g)
{
    return g->transport;
}

/* Return true if the server has no member, and waits. */
static inline bool reconciling_waits(const struct reconciling *g)
{
    return g->transport && g->reconciler.state != SERVER_MEMBER;
}

#endif
