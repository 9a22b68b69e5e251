/* The route and the method of a v2 request, for all inputs. */
#include "lib/tokens_http.h"

STUBS(slice_skip, slice_eq_fold, strlen, admit_when_ready);
IGNORES(v2_call_refuse, v2_call_refuse_text); /* these get only constant texts */
UNWIND(find_route, 19);

#include "server/v2/gate.c"

static struct v2_call call;

struct v2_call *v2_call_new(struct v2_api *v2, struct rpc_http_request *http)
{
    call = (struct v2_call){.v2 = v2, .http = http};
    return &call;
}

/* All strings here are literals. Constant lengths make the proof faster. */
size_t stub_strlen(const char *s)
{
    CHECK(is_string(s));
    return room_at(s) - 1;
}

char *strstr(const char *s, const char *part)
{
    CHECK(is_string(s) && is_string(part));
    return any_bool() ? (char *)s + any_up_to(room_at(s) - 1) : NULL;
}

void stub_admit_when_ready(struct v2_call *call, const struct v2_route *route)
{
    CHECK(route->serve && is_slice(call->path) && call->method <= V2_CALL_DELETE);
}

void prove_serve(void)
{
    PLANTED("server/v2/gate.c", "path.n == own.n || ", "");
    struct v2_api v2 = {.listeners = ANY(unsigned)};
    v2_gate_serve(&v2, any_http_request());
    REACH(call.path.n > 0);
}
