/* The path and the headers that begin a gRPC call, for all inputs. The server has up to two methods
 * with arbitrary paths. */
#include "lib/rpc_http.h"

#include "etcd/rpc/request.c"

/* The text may quote the request. grpc_metadata.c proves its encoding. */
void grpc_refuse(struct http_stream *stream, unsigned http_status, enum grpc_code code,
                 const char *text, const char *explain)
{
    CHECK(is_string(text));
}

/* grpc_metadata.c proves the real function. */
enum rc metadata_timeout(struct slice value, uint64_t *out_ns)
{
    CHECK(is_slice(value));
    HAVOC(*out_ns);
    return ANY(enum rc);
}

/* Unlike the model in lib/buf.h, this stores the byte. */
void stub_buf_append_u8(struct buf *b, uint8_t v)
{
    *buf_extend(b, 1) = v;
}

/* The result only selects the error text, so the stub need not compare the bytes. */
bool stub_slice_has_prefix(struct slice s, struct slice prefix)
{
    CHECK(is_slice(s) && is_slice(prefix));
    return any_bool();
}

static struct rpc_server *any_server(void)
{
    static struct wire_method specs[2];
    static const struct rpc_method methods[2] = {{&specs[0]}, {&specs[1]}};
    static struct rpc_server server;
    specs[0].path = any_string(OBJECT_MAX);
    specs[1].path = any_string(OBJECT_MAX);
    server.opt.methods = methods;
    server.opt.method_count = any_up_to(2);
    return &server;
}

void prove_headers(void)
{
    PLANTED("etcd/rpc/request.c", "timeout.n < 32 ? timeout.n : 32", "32");
    struct http_request request = any_request();
    uint64_t timeout_ns = NO_TIMEOUT;
    bool refused = refuse_headers(NULL, &request, &timeout_ns);
    CHECK(is_slice(token_of(&request)));
    REACH(!refused && timeout_ns != NO_TIMEOUT);
}

void prove_method(void)
{
    PLANTED("etcd/rpc/request.c", "slice_cmp(*path, slice_str(m->spec->path))",
            "memcmp(path->p, m->spec->path, path->n)");
    const struct rpc_method *method = rpc_method_at(any_server(), any_request().path);
    REACH(method);
}

void prove_unknown_method(void)
{
    UNWIND(describe_unknown, 3);
    STUBS(buf_append_u8, slice_has_prefix);
    PLANTED("etcd/rpc/request.c", "path.n - service.n - 2", "path.n - service.n - 1");
    struct slice path = any_request().path;
    ASSUME(path.n <= HTTP_HEADER_LIST_MAX); /* net/http/stream.c enforces this */
    struct buf text = {0};
    describe_unknown(any_server(), path, &text);
    CHECK(text.n > 0 && text.p[text.n - 1] == '\0');
    REACH(path.n > 1);
}

static const char *stalled(void *arg)
{
    return NULL;
}

void prove_user_agent(void)
{
    IGNORES(env_after); /* this starts a timer, and gets no bytes of the request */
    PLANTED("etcd/rpc/request.c", "memmem(agent.p, agent.n,", "memmem(agent.p, agent.n + 1,");
    struct rpc_server *server = any_server();
    struct http_request request = any_request();
    struct grpc g = {.server = server, .method = server->opt.methods};
    server->opt.stalled = any_bool() ? stalled : NULL;
    start_deadline(&g, &request, ANY(uint64_t));
    REACH(server->opt.stalled);
}
