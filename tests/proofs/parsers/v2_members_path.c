/* The path below /v2/members, for all inputs. A change is parsed only after the permission check.
 */
#include "lib/slice.h"

STUBS(change_members);
IGNORES(v2_members_may_know, list_members, reply_leader, refuse); /* they do not read the path */

#include "server/v2/members.c"

static struct slice changed_id;

void stub_change_members(struct v2_call *call, struct slice id)
{
    CHECK(is_slice(id));
    changed_id = id;
}

void prove_serve(void)
{
    PLANTED("server/v2/members.c", "call->path, call->path.n > 0)", "call->path, 1)");
    v2_members_serve(&(struct v2_call){.path = any_slice(), .method = ANY(enum v2_call_method)});
    REACH(changed_id.n > 0);
}
