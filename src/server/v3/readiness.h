/* readiness - delays client requests until the member is ready to serve them (db/member/serving.h).
 *
 * A request waits for at most MEMBER_WAIT_MS_MAX, as it would wait for a leader, and then fails.
 * While it waits, nothing is read from the state, not even the caller's permissions. */
#ifndef MOAT_SERVER_V3_READINESS_H
#define MOAT_SERVER_V3_READINESS_H

#include "db/member/serving.h"
#include "server/v3/api.h"

#define READINESS_RETRY_MS 50u /* interval between checks of the waiting requests */

/* A request, other than a gRPC or JSON call, that waits until the member is ready. Embed this
 * struct in the request's struct and set `done`. */
struct readiness_waiter {
    /* Called when the wait ends. If e is ETCD_OK, serve the request now; otherwise fail it with
     * e. */
    void (*done)(struct readiness_waiter *w, enum etcd_error e);
    bool local; /* the request reads only this member's local state */
    struct list link;
    uint64_t since_ns;
};

struct readiness {
    struct list waiters;
    struct timer retry;
    bool has_leader;
    uint64_t election_until_ns; /* one election timeout after the last leader was lost */
    /* The member was serving all requests (MEMBER_SERVES_ALL) in the last event loop iteration. */
    bool all;
    bool stopping; /* the server is stopping, so requests fail instead of waiting */
};

void readiness_init(struct api *a);
void readiness_turn(struct api *a);
/* Fail all waiting requests, and from now on every request that would have to wait. */
void readiness_stop(struct api *a);

/* Return true if the call must wait before it is served. This is the callback for
 * rpc_options.defers. */
bool readiness_defers(void *arg, struct rpc_call *call, struct slice message, uint64_t waited_ns);
/* Check a call that has finished waiting. If the member still may not serve it, fail the call and
 * return false. */
MUST_USE bool readiness_admit(struct api *a, struct rpc_call *call, struct slice message);

/* Return true if the member may serve a request now. local means that the request reads only this
 * member's local state. */
bool readiness_allows(const struct api *a, bool local);
/* Make a request wait until the member is ready. w->done runs once, after this function has
 * returned, unless the waiter is cancelled. */
void readiness_wait(struct api *a, struct readiness_waiter *w);
void readiness_cancel(struct readiness_waiter *w);

/* Return a message that explains why requests are waiting. The text is valid until the next call of
 * this function or of api_explain_voters. */
const char *readiness_explain(struct api *a);

/* Return true if this member is an initial member of a new cluster and has neither a leader nor any
 * entry from a leader. The responses to MemberList and Status then come from the flags, not from a
 * partly replayed log. */
bool readiness_is_founding(const struct api *a);
/* the member is suspended during a switch from etcd */
bool readiness_is_suspended(const struct api *a);
/* Return true if the connection of a refused JSON or v2 request should be closed. This is the case
 * when this member's disk is stalled and another member is the leader. Patroni and python-etcd
 * change their endpoint only after a connection error. */
bool readiness_disconnects(const struct api *a);

#endif
