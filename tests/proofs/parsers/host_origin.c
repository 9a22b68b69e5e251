/* The headers Host and Origin, for all inputs. The server allows any number of arbitrary hosts and
 * origins. */
#include "lib/rpc_http.h"

STUBS(slice_skip, slice_eq_fold);

/* For INDUCTION: select any index, and put an arbitrary string there. */
static void pick_name(const char *const *names, size_t n, size_t *i)
{
    HAVOC(*i);
    const char *name = any_string(OBJECT_MAX);
    if (*i < n)
        ((const char **)names)[*i] = name;
}

#define LOOP_is_listed_1           INDUCTION(true, pick_name(v, n, &i))
#define LOOP_access_explain_host_1 INDUCTION(i <= host.n, HAVOC(i), havoc_buf(out))

#include "etcd/rpc/access.c"
#include "net/http/authority.c"

void prove_list(void)
{
    PLANTED("etcd/rpc/access.c", "i < n;", "i <= n;");
    size_t n = any_up_to(OBJECT_MAX);
    const char **names = ALLOCATE(n * sizeof(const char *), false);
    bool listed = is_listed(names, n, any_slice());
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
