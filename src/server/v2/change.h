/* change - applies changes to v2 users, roles and the authentication setting without lost updates.
 *
 * A change is computed from the current store, and its log entry takes effect only if the users and
 * roles have not changed in the meantime (db/state/v2.h). Otherwise the change is authorized and
 * computed again. Each member processes its changes one at a time, so only changes from different
 * members can conflict. */
#ifndef MOAT_SERVER_V2_CHANGE_H
#define MOAT_SERVER_V2_CHANGE_H

#include "db/v2store/request.h"
#include "server/v2/call.h"

#define V2_CHANGES_MAX 1024u /* maximum number of changes queued on one member */
/* A change to users or roles fails after waiting in the queue for this long. */
#define V2_CHANGE_MS_MAX 30000u

/* One change to v2 users or roles. Allocate the struct zeroed in the call's arena, and set the
 * fields `call` and `plan`. */
struct v2_change {
    struct v2_call *call;
    /* Compute the change. The client is connected and has root permission. Either set the method,
     * path and value of *write and return true, or end the call and return false. scratch is valid
     * until the write has been proposed. */
    bool (*plan)(struct v2_change *c, struct arena *scratch, struct v2_request *write);
    /* The HTTP status and body to send after the write, set by the `plan` callback, which must
     * allocate the body in the call's arena. Status 0 means that more writes are needed, and `plan`
     * is called again. */
    unsigned status;
    struct slice body;
    /* The remaining fields are private to change.c. */
    struct list link;
    struct member_read read;
    struct member_proposal proposal;
    uint64_t due_ns;
};

/* Start a change to users or roles. The request is answered immediately or later. */
void v2_change_begin(struct v2_change *c);

/* End the call with an error from the member, in the format that etcd uses outside /v2/keys. */
void v2_change_fail(struct v2_call *call, enum etcd_error e, const char *explain);
/* Send a timeout error for a proposal that is still pending. The call must still be ended. */
void v2_change_late(struct v2_call *call, enum member_why why);
/* Return true if the linearizable read succeeded and the client is still connected. Otherwise end
 * the call and return false. */
MUST_USE bool v2_change_may_continue(struct v2_call *call, enum rc read);

#endif
