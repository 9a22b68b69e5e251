/* change - changes v2's users, roles and switch so that no change undoes another.
 *
 * A change is worked out from the store as it is, and its entry takes effect only if nothing there
 * was changed meanwhile (db/state/v2.h). Else it is worked out again, and so is the
 * caller's right to it. The changes of one member go one after another, so only members compete. */
#ifndef MOAT_SERVER_V2_CHANGE_H
#define MOAT_SERVER_V2_CHANGE_H

#include "db/v2store/request.h"
#include "server/v2/call.h"

#define V2_CHANGES_MAX   1024u  /* that wait at a member */
#define V2_CHANGE_MS_MAX 30000u /* until a change that has not got its turn is refused */

/* Embed it in the call's arena, zeroed, with the first two fields set. */
struct v2_change {
    struct v2_call *call;
    /* The caller is there, and root. Either end the call and return false, or set method, path and
     * value of the write. scratch lives until that is proposed. */
    bool (*plan)(struct v2_change *c, struct arena *scratch, struct v2_request *write);
    /* Set by plan: the answer once the write is made, its body in the call's arena. status 0: there
     * is more to do, and plan is called again. */
    unsigned status;
    struct slice body;
    /* v2_change.c's own */
    struct list link;
    struct member_read read;
    struct member_proposal proposal;
    uint64_t due_ns;
};

/* Ends the call, at once or later. */
void v2_change_begin(struct v2_change *c);

/* End a call with what the member has refused, as etcd tells it outside of /v2/keys. */
void v2_change_fail(struct v2_call *call, enum etcd_error e, const char *explain);
/* The same for a proposal that is late: the client is told, and the call is still to be ended. */
void v2_change_late(struct v2_call *call, enum member_why why);
/* Did a linearizable read end well, with the client still there? Else the call is ended. */
MUST_USE bool v2_change_may_go_on(struct v2_call *call, enum rc read);

#endif
