/* The choice between gRPC, the JSON gateway and a plain route, for all requests. */
#include "lib/rpc_http.h"

STUBS(slice_eq_fold);
/* These functions get the whole request. request_plain.c proves plain_begin. No proof runs the
 * other four: grpc_headers.c, request_path.c and host_origin.c prove only their parsers. */
IGNORES(request_begin, route_refuse, route_bad_path, route_not_found, plain_begin);

#include "etcd/rpc/server.c"

/* grpc_metadata.c proves the real function. */
bool metadata_is_grpc(struct slice content_type)
{
    CHECK(is_slice(content_type));
    return any_bool();
}

/* The text may quote the request. grpc_metadata.c proves its encoding. */
void grpc_refuse(struct http_stream *stream, unsigned http_status, enum grpc_code code,
                 const char *text, const char *explain)
{
    CHECK(is_string(text));
}

/* request_path.c proves the next three functions. */
bool route_unescape(struct slice path, struct buf *out)
{
    CHECK(is_slice(path));
    havoc_buf(out);
    return any_bool();
}

struct slice route_split(struct slice target, struct slice *query)
{
    *query = any_slice();
    return any_part_of(target);
}

const struct rpc_route *route_find(const struct rpc_server *s, struct slice path)
{
    static struct rpc_route route;
    CHECK(is_slice(path));
    HAVOC(route.body_max);
    return any_bool() ? &route : NULL;
}

/* No proof runs the real function. It only calls path_behind_version, which gateway.c proves. */
bool gateway_owns(const struct rpc_server *s, const struct http_request *request)
{
    CHECK(is_slice(request->path));
    return any_bool();
}

/* gateway.c proves the real function, also for an empty path. */
struct exchange *gateway_begin(struct rpc_server *s, struct http_stream *stream,
                               const struct http_request *request)
{
    CHECK(is_slice(request->path) && is_slice(request->method));
    return NULL;
}

void prove_request(void)
{
    PLANTED("etcd/rpc/server.c", "type.n < 64 ? type.n : 64", "64");
    static struct rpc_server server;
    struct protocols_handler *own = &server.handlers[any_up_to(RPC_PROTOCOLS_COUNT - 1)];
    own->server = &server;
    struct http_request request = any_request();
    on_request(&own->handler, NULL, &request);
    REACH(request.version == 2);
}
