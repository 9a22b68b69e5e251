/* The headers Host and Origin, for all inputs. The server allows up to two arbitrary hosts and
 * origins. */
#include "lib/rpc_http.h"

STUBS(slice_skip, slice_eq_fold);

#define LOOP_access_explain_host_1 INDUCTION(i <= host.n, HAVOC(i), havoc_buf(out))

#include "etcd/rpc/access.c"
#include "net/http/authority.c"

void prove_list(void)
{
    UNWIND(is_listed, 3);
    PLANTED("etcd/rpc/access.c", "i < n;", "i <= n;");
    const char *names[2] = {any_string(OBJECT_MAX), any_string(OBJECT_MAX)};
    bool listed = is_listed(names, any_up_to(2), any_slice());
    REACH(!listed);
}

bool stub_is_listed(const char *const *v, size_t n, struct slice what)
{
    CHECK(is_slice(what));
    return any_bool();
}

void prove_host(void)
{
    STUBS(is_listed);
    PLANTED("etcd/rpc/access.c", "host.n - 2", "host.n - 3");
    struct rpc_access access = {.cors = any_bool()};
    struct http_request request = any_request();
    struct slice host = access_foreign_host(&access, &request);
    CHECK(is_slice(host));
    REACH(host.n > 0 && host.n < request.authority.n);
}

void prove_explanation(void)
{
    PLANTED("etcd/rpc/access.c", "i < host.n;", "i <= host.n;");
    struct slice host = any_slice();
    struct buf out = any_buf();
    access_explain_host(host, &out);
    CHECK(is_buf(&out));
    REACH(host.n > 0);
}

void prove_origin(void)
{
    STUBS(is_listed);
    PLANTED("etcd/rpc/access.c", "out[2] =", "out[3] =");
    struct rpc_access access = {.cors = any_bool()};
    struct http_request request = any_request();
    struct http_header headers[ACCESS_HEADERS_MAX];
    size_t n = access_headers(&access, &request, headers);
    check_headers(headers, n);
    bool allowed = access_origin_may_act(&access, &request);
    REACH(n > 0 && !allowed);
}
