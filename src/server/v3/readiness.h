/* readiness - holds client requests back until the member may serve them (db/member/serving.h).
 *
 * A request waits for at most MEMBER_WAIT_MS_MAX, as it would wait for a leader, and is then
 * refused. Nothing of the state is looked at before, not even the caller's permissions. */
#ifndef MOAT_SERVER_V3_READINESS_H
#define MOAT_SERVER_V3_READINESS_H

#include "db/member/serving.h"
#include "server/v3/api.h"

#define READINESS_RETRY_MS 50u /* between checks of the requests that wait */

/* A waiting request that is not a gRPC or JSON call. Embed it, with done set. */
struct readiness_waiter {
    /* ETCD_OK: serve the request now. Otherwise refuse it with this error. */
    void (*done)(struct readiness_waiter *w, enum etcd_error e);
    bool local; /* it only reads this member's own state */
    struct list link;
    uint64_t since_ns;
};

struct readiness {
    struct list waiters;
    struct timer retry;
    bool all;      /* MEMBER_SERVES_ALL, as of the last turn */
    bool stopping; /* nothing waits any more */
};

void readiness_init(struct api *a);
void readiness_turn(struct api *a);
/* Refuse the requests that wait, and all that would have to. */
void readiness_stop(struct api *a);

/* rpc_options.defers */
bool readiness_defers(void *arg, struct rpc_call *call, struct slice message, uint64_t waited_ns);
/* For a call that waits no longer. False: the member may not serve it, and it was refused. */
MUST_USE bool readiness_admit(struct api *a, struct rpc_call *call, struct slice message);

/* May the member serve a request now? local: as in struct readiness_waiter. */
bool readiness_allows(const struct api *a, bool local);
/* done runs once, never within the call, unless the waiter is cancelled. */
void readiness_wait(struct api *a, struct readiness_waiter *w);
void readiness_cancel(struct readiness_waiter *w);

/* Why requests wait; valid until the next call of this or of api_explain_voters. */
const char *readiness_explain(struct api *a);

/* Is this member one of a new cluster's first members, without a leader or any entry of one? Then
 * its member list and its Status come from its flags, not from a partly replayed log. */
bool readiness_is_founding(const struct api *a);

#endif
