/* The path of a request that is not a gRPC call, for all inputs: percent-decoding, normalization,
 * redirects and the choice of a route. The server has up to two routes with arbitrary paths. */
#include "lib/rpc_http.h"

STUBS(slice_skip, slice_eq_fold, route_respond);

#define LOOP_clean_path_1     INDUCTION(true, HAVOC(at), havoc_buf(out))
#define LOOP_clean_path_2     INDUCTION(true, havoc_buf(out))
#define LOOP_append_escaped_1 INDUCTION(true, HAVOC(i), havoc_buf(out))
#define LOOP_move_1           INDUCTION(true, HAVOC(i), havoc_buf(&to))
#define LOOP_move_2           INDUCTION(true, HAVOC(i), havoc_buf(&reply.body))
#define LOOP_may_be_unclean_1 INDUCTION(i > 0, HAVOC(i))
#define LOOP_route_unescape_1 INDUCTION(true, HAVOC(i), havoc_buf(out))
#define LOOP_route_find_2     INDUCTION(n <= path.n && n < room_at(at), HAVOC(n))

#include "etcd/rpc/route.c"

/* This stub checks that the reply is readable. No proof runs the real function, which also reads
 * Origin and Accept-Encoding, and may compress the body. host_origin.c and gzip.c prove the parsers
 * of these two headers, access_headers and gzip_is_accepted. */
void stub_route_respond(const struct rpc_server *s, struct http_stream *stream,
                        const struct http_request *request, struct rpc_http_reply *reply)
{
    check_headers(reply->headers, reply->header_count);
    CHECK(is_buf(&reply->body));
}

/* host_origin.c proves the real function. */
size_t access_headers(const struct rpc_access *a, const struct http_request *request,
                      struct http_header *out)
{
    if (any_bool())
        return 0;
    for (size_t i = 0; i < ACCESS_HEADERS_MAX; i++)
        out[i] = (struct http_header){SLICE_LIT("name"), SLICE_LIT("value")};
    return ACCESS_HEADERS_MAX;
}

void prove_split(void)
{
    PLANTED("etcd/rpc/route.c", "mark ? slice_skip(target, n + 1)",
            "n ? slice_skip(target, n + 1)");
    struct slice target = any_slice();
    struct slice query;
    struct slice path = route_split(target, &query);
    CHECK(path.p == target.p && path.n <= target.n && is_slice(query));
    REACH(path.n > 0 && query.n > 0);
}

void prove_unescape(void)
{
    PLANTED("etcd/rpc/route.c", "slice_of(path.p + i, end - i)", "slice_of(path.p + i, 3)");
    struct buf out = any_buf();
    bool valid = route_unescape(any_slice(), &out);
    CHECK(is_buf(&out));
    REACH(valid);
}

void prove_clean(void)
{
    PLANTED("etcd/rpc/route.c", "out->n > 0 && ", "");
    struct buf out = any_buf();
    clean_path(any_slice(), &out);
    CHECK(is_buf(&out));
    REACH(out.n > 0);
}

void stub_clean_path(struct slice path, struct buf *out)
{
    CHECK(is_slice(path));
    havoc_buf(out);
}

void prove_escape(void)
{
    PLANTED("etcd/rpc/route.c", "i < url.n", "i <= url.n");
    struct buf out = any_buf();
    append_escaped(any_slice(), &out);
    CHECK(is_buf(&out));
    REACH(out.n > 0);
}

void stub_append_escaped(struct slice url, struct buf *out)
{
    CHECK(is_slice(url));
    havoc_buf(out);
}

void prove_move(void)
{
    STUBS(append_escaped);
    PLANTED("etcd/rpc/route.c", "i < to.n", "i <= to.n");
    struct http_request request = any_request();
    move(NULL, NULL, &request, any_slice(), any_slice());
    REACH(request.method.n == 3);
}

void stub_move(const struct rpc_server *s, struct http_stream *stream,
               const struct http_request *request, struct slice path, struct slice query)
{
    CHECK(is_slice(request->method) && is_slice(path) && is_slice(query));
}

void prove_find(void)
{
    UNWIND(route_find, 3);
    PLANTED("etcd/rpc/route.c", "n < path.n && at[n] && ", "n < path.n && ");
    struct rpc_route routes[2] = {{any_string(OBJECT_MAX)}, {any_string(OBJECT_MAX)}};
    ASSUME(routes[0].path[0] == '/' && routes[1].path[0] == '/'); /* as in all of moat's routes */
    static struct rpc_server server;
    server.opt.routes = routes;
    server.opt.route_count = any_up_to(2);
    const struct rpc_route *route = route_find(&server, any_slice());
    CHECK(!route || route == &routes[0] || route == &routes[1]);
    REACH(route);
}

const struct rpc_route *stub_route_find(const struct rpc_server *s, struct slice path)
{
    static const struct rpc_route routes[] = {{.classic = false}, {.classic = true}};
    CHECK(is_slice(path));
    return any_bool() ? &routes[any_bool()] : NULL;
}

void prove_redirect(void)
{
    STUBS(clean_path, append_escaped, move, route_find);
    PLANTED("etcd/rpc/route.c", "size_t i = 1; i < path.n", "size_t i = 1; i <= path.n");
    static struct rpc_server server;
    server.opt.json = any_bool();
    struct http_request request = any_request();
    bool moved = redirect(&server, NULL, &request);
    REACH(moved && request.path.n > 3);
}
