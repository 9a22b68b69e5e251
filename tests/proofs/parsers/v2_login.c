/* The Authorization header of a v2 request, for all inputs. password.c proves the comparison of the
 * password. find_hashes has no proof; of its lookups, v2_user_name.c proves how the user's name
 * becomes a path in the v2 store, and the walk along that path. */
#include "lib/tokens_http.h"

STUBS(slice_skip, slice_eq_fold);

#include "server/v2/login.c"

/* The real function returns a user's name only if the client has a verified certificate. */
struct slice rpc_http_user(struct rpc_http_request *req)
{
    return any_slice();
}

static void logged_in(struct v2_call *call)
{
    CHECK(is_slice(call->who.name) && is_slice(call->who.token));
}

/* The real function passes the name to two lookups, and copies stored hashes of a fixed length. */
bool stub_find_hashes(struct v2_call *call, struct question *q)
{
    CHECK(is_slice(call->who.name));
    return any_bool();
}

static size_t password_n;

/* A copy beyond q->password would change q->password_n, which follows it. */
void stub_log_in(struct v2_call *call, struct question *q, void (*then)(struct v2_call *call))
{
    CHECK(q->password_n <= sizeof(q->password));
    password_n = q->password_n;
}

void prove_header(void)
{
    STUBS(find_hashes, log_in);
    PLANTED("server/v2/login.c", "n < PASSWORD_BYTES_MAX ?", "n <= PASSWORD_BYTES_MAX + 1 ?");
    struct v2_call call = {.http = any_http_request()};
    v2_login(&call, any_bool(), logged_in);
    REACH(password_n == PASSWORD_BYTES_MAX);
}
