/* The name in a path below /v2/auth/users or /v2/auth/roles, for all inputs. */
#include "lib/arena.h"
#include "lib/tokens_path.h"

STUBS(v2_path_clean, v2_path_take);
IGNORES(v2_call_refuse, v2_call_refuse_text, v2_rights_need_root); /* they do not read the path */

#include "server/v2/auth.c"

void prove_admit(void)
{
    PLANTED("server/v2/auth.c", "*name = rest.n > 0 ?", "*name = call->path.n > 0 ?");
    struct v2_call call = {.path = any_slice(), .method = ANY(enum v2_call_method)};
    struct slice name;
    bool admitted = admit(&call, &name);
    CHECK(is_slice(name));
    REACH(admitted && name.n > 0);
}
