/* The path, query and body that a plain HTTP route receives, for all requests. */
#include "lib/rpc_http.h"

STUBS(allows, reject_request);
/* These functions count memory or report an error. host_origin.c proves access_origin_may_act. */
IGNORES(charge, http_stream_conn, http_stream_consumed, route_not_found, arena_fini,
        access_origin_may_act);

#include "etcd/rpc/plain.c"

/* The real function scans the route's list of methods, and compares each with slice_eq. */
bool stub_allows(const char *methods, struct slice method)
{
    CHECK(is_slice(method));
    return any_bool();
}

/* The real function also sends an error response, whose text does not come from the request. */
void stub_reject_request(struct plain *p, unsigned status, const char *text, const char *allow)
{
    p->served = true;
}

static void serve_route(void *arg, struct rpc_http_request *req)
{
    CHECK(is_slice(req->path) && is_slice(req->query) && is_slice(req->body));
}

/* request_path.c proves the next two functions. */
struct slice route_split(struct slice target, struct slice *query)
{
    *query = any_slice();
    return any_part_of(target);
}

const struct rpc_route *route_find(const struct rpc_server *s, struct slice path)
{
    static struct rpc_route route = {.serve = serve_route};
    CHECK(is_slice(path));
    HAVOC(route.body_max);
    route.classic = any_bool();
    return any_bool() ? &route : NULL;
}

/* form.c proves the next two functions. */
void form_parse_body(struct form *f, struct slice type, struct slice body, struct arena *arena)
{
    CHECK(f->n == 0 && is_slice(type) && is_slice(body));
    f->n = any_up_to(FORM_PAIRS_MAX);
}

void form_parse(struct form *f, struct slice text, struct arena *arena)
{
    CHECK(f->n <= FORM_PAIRS_MAX && is_slice(text));
    f->n += any_up_to(FORM_PAIRS_MAX);
}

void prove_request(void)
{
    PLANTED("etcd/rpc/plain.c", "'%', req.path.n", "'%', req.path.n + 1");
    static struct rpc_server server;
    struct http_request request = any_request();
    struct exchange *x = plain_begin(&server, NULL, &request);
    if (!x)
        return;
    struct plain *p = CONTAINER_OF(x, struct plain, exchange);
    p->body = any_buf(); /* the earlier pieces */
    on_data(x, any_slice());
    on_end(x);
    CHECK(is_buf(&p->body));
    REACH(p->request.body.n > 0);
}
