/* The path, the headers and the splitting of the body in the JSON gateway, for all inputs. */
#include "lib/rpc_http.h"
/* The models must come first. */
#include "etcd/rpc/gateway.h"

STUBS(slice_skip);

static void havoc_input(struct gateway *g)
{
    havoc_buf(&g->text);
    HAVOC(g->span);
    g->ignoring = any_bool();
}

#define LOOP_token_in_protocol_1 INDUCTION(true, havoc_slice(&in))
#define LOOP_on_data_1           INDUCTION(true, havoc_slice(&piece), havoc_input(g))

#include "etcd/rpc/gateway.c"

static struct rpc_server *any_server(void)
{
    static struct rpc_server server;
    server.opt.json = any_bool();
    server.opt.v3alpha = any_bool();
    HAVOC(server.opt.message_max);
    return &server;
}

/* ---- The path and the headers ---- */

/* grpc_metadata.c proves the real function. */
enum rc metadata_timeout(struct slice value, uint64_t *out_ns)
{
    CHECK(is_slice(value));
    HAVOC(*out_ns);
    return ANY(enum rc);
}

void gateway_refuse_request(const struct rpc_server *s, struct http_stream *stream,
                            const struct http_request *request, enum grpc_code code,
                            const char *text)
{
    CHECK(is_string(text));
}

void prove_method(void)
{
    PLANTED("etcd/rpc/gateway.c", "slice_cmp(*path, slice_str(p->path))",
            "memcmp(path->p, p->path, path->n)");
    static const struct rpc_method method;
    static struct rpc_server server;
    struct gateway_path path = {any_string(OBJECT_MAX), &method};
    server.json_paths = (struct gateway_paths){&path, 1};
    const struct rpc_method *found = method_at(&server, any_slice());
    REACH(found);
}

const struct rpc_method *stub_method_at(const struct rpc_server *s, struct slice path)
{
    CHECK(is_slice(path));
    return ANY(const struct rpc_method *);
}

void prove_begin(void)
{
    STUBS(method_at);
    /* host_origin.c proves access_origin_may_act, and websocket.c proves http_stream_websocket. No
     * proof runs http_websocket_requested; http1_head.c proves its parser, h1_has_token. The last
     * three functions prepare or send the response. */
    IGNORES(access_origin_may_act, http_websocket_requested, http_stream_websocket,
            route_refuse_handshake, gateway_out_init, gateway_refuse);
    PLANTED("etcd/rpc/gateway.c", "timeout.n < 32 ? timeout.n : 32", "32");
    struct http_request request = any_request();
    request.path = any_slice(); /* server.c has decoded the path */
    struct exchange *x = gateway_begin(any_server(), NULL, &request);
    REACH(x);
}

void prove_token(void)
{
    PLANTED("etcd/rpc/gateway.c", "in.n && in.p[0] == ' '", "in.p[0] == ' '");
    struct http_request request = any_request();
    struct slice token = token_of(&request, any_bool());
    CHECK(is_slice(token));
    REACH(token.n > 0);
}

void prove_content_length(void)
{
    /* These functions get no bytes of Content-Length. open_call reads the token headers. No proof
     * runs open_call, but prove_token proves its parser, token_of. */
    IGNORES(admission_item_new, admission_ask, gate_wants_sizes, gate_announce, gate_origin,
            open_call, http_stream_expect);
    PLANTED("etcd/rpc/gateway.c", "value_uint(length,", "value_uint(slice_skip(length, 1),");
    struct http_request request = any_request();
    struct rpc_method method = {.stream = ANY(const struct rpc_stream_ops *)};
    struct gateway g = {.server = any_server(),
                        .request = &request,
                        .method = &method,
                        .text = any_buf(),
                        .socket = any_bool()};
    announce(&g);
    REACH(g.large);
}

/* ---- The body ---- */

/* json_lex.c proves the real function for any state. */
size_t json_span_feed(struct json_span *s, struct slice piece, bool *complete)
{
    CHECK(is_slice(piece));
    HAVOC(*s);
    *complete = any_bool();
    return any_up_to(piece.n);
}

/* The next three functions may end the call. deliver passes the text to json_decode. */
void stub_announce(struct gateway *g)
{
    havoc_input(g);
}

bool stub_text_fits(struct gateway *g)
{
    havoc_input(g);
    return any_bool();
}

void stub_deliver(struct gateway *g)
{
    havoc_input(g);
}

void prove_data(void)
{
    STUBS(announce, text_fits, deliver);
    IGNORES(gateway_reopen_window); /* flow control */
    PLANTED("etcd/rpc/gateway.c", "buf_append(&g->text, piece.p, n)",
            "buf_append(&g->text, piece.p, n + 1)");
    struct gateway g = {0};
    havoc_input(&g);
    on_data(&g.exchange, any_slice());
    CHECK(is_buf(&g.text));
    REACH(g.text.n > 0);
}
