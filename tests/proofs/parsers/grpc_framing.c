/* The framing of gRPC messages, for any sequence of pieces of any size.
 *
 * The call may end whenever the parser reports an error or calls the service. That frees the
 * call's buffers, and with them the input if the parser is reading g->waiting. */
#include "lib/text.h"
/* The models must come first. */
#include "etcd/rpc/grpc.h"

/* These functions count memory and flow-control credit, and get no bytes of the request. */
IGNORES(afford, charge, consumed, finish_admission, take_end);

static size_t piece_len;   /* the size of the input when the parser was called */
static size_t waiting_len; /* g->waiting.n at that time */
static void *input;        /* the memory that ending the call frees */

static bool is_state(const struct grpc *g)
{
    uint32_t len = (uint32_t)g->head[1] << 24 | g->head[2] << 16 | g->head[3] << 8 | g->head[4];
    if (!is_buf(&g->message) || !is_buf(&g->waiting) || g->head_n > RPC_FRAME_LEN)
        return false;
    if (g->answered)
        return g->waiting.n == 0;
    return g->head_done ? g->head_n == RPC_FRAME_LEN && g->message.n <= len : g->message.n == 0;
}

static void make_any_state(struct grpc *g)
{
    g->message = any_buf();
    g->waiting = any_buf();
    HAVOC_ARRAY(g->head);
    HAVOC(g->head_n);
    HAVOC(g->unread);
    g->head_done = any_bool();
    g->handed = any_bool();
    g->answered = any_bool();
    ASSUME(is_state(g));
}

/* The postcondition of take_some, which is also the invariant of the loop in take. */
static bool is_progress(const struct grpc *g, struct slice rest)
{
    return is_state(g) && rest.n <= piece_len &&
           (g->answered || (is_slice(rest) && g->waiting.n == waiting_len));
}

static struct slice any_progress(struct grpc *g)
{
    make_any_state(g);
    struct slice rest = g->answered ? ANY(struct slice) : any_slice();
    ASSUME(is_progress(g, rest));
    return rest;
}

#define LOOP_take_1 INDUCTION(is_progress(g, piece), piece = any_progress(g))

#include "etcd/rpc/request.c"

/* ---- The rest of the call ---- */

/* This is what grpc_close_call does to the parser's state. */
static void end_call(struct grpc *g)
{
    g->answered = true;
    buf_fini(&g->message);
    buf_fini(&g->waiting);
    free(input);
    input = NULL;
}

static void send_error(void *transport, enum grpc_code code, const char *text, const char *explain)
{
    CHECK(is_string(text));
    end_call(transport);
}

const struct rpc_transport_ops grpc_transport = {.end = send_error};

const char *etcd_error_text(enum etcd_error error)
{
    return "an error";
}

/* The service takes the message. It may consume messages, and may end the call. */
static void serve_message(void *call, struct buf *message)
{
    struct grpc *g = call;
    buf_fini(message);
    HAVOC(g->unread);
    if (any_bool())
        end_call(g);
}

/* The gate may reject a large message. */
void stub_announce(struct grpc *g, size_t len)
{
    if (any_bool())
        end_call(g);
}

/* gzip.c proves the real function. */
enum rc gzip_unpack(struct slice in, size_t max, struct buf *out)
{
    CHECK(is_slice(in) && out->cap == 0);
    *out = any_buf();
    return ANY(enum rc);
}

static void serve(void *arg, struct rpc_call *call, struct slice message)
{
}

static struct grpc *any_call(void)
{
    static const struct rpc_dispatch_ops dispatch = {.message = serve_message};
    static struct rpc_server server = {.opt.dispatch = &dispatch};
    static struct wire_method spec;
    static struct rpc_method method = {&spec};
    static struct grpc g = {.server = &server, .method = &method, .call = &g};
    CHECK(is_state(&g)); /* request_begin also starts with zeros */
    HAVOC(server.opt.message_max);
    spec.secret = any_bool();
    method.serve = any_bool() ? serve : NULL;
    g.gzip = any_bool();
    make_any_state(&g);
    waiting_len = g.waiting.n;
    return &g;
}

/* ---- The proofs ---- */

void prove_take_some(void)
{
    STUBS(announce);
    PLANTED("etcd/rpc/request.c", "g->head_n < RPC_FRAME_LEN && ",
            "g->head_n <= RPC_FRAME_LEN && ");
    /* This bug advances the input after the end of the call has freed it. */
    PLANTED("etcd/rpc/request.c", "hand_over(g);\n    return piece;",
            "hand_over(g);\n    return slice_skip(slice_of(piece.p - n, piece.n + n), n);");
    struct grpc *g = any_call();
    ASSUME(!g->answered); /* stub_take_some checks this */
    piece_len = any_up_to(OBJECT_MAX);
    input = any_bytes(piece_len);
    struct slice rest = take_some(g, slice_of(input, piece_len));
    CHECK(is_progress(g, rest));
    REACH(!g->answered && g->head_n == 0 && piece_len > 0);
}

struct slice stub_take_some(struct grpc *g, struct slice piece)
{
    CHECK(is_progress(g, piece) && !g->answered);
    return any_progress(g);
}

void prove_data(void)
{
    STUBS(take_some);
    PLANTED("etcd/rpc/request.c", "ignores_input(g) ? (struct slice){0} : piece", "piece");
    struct grpc *g = any_call();
    struct slice piece = any_slice();
    piece_len = piece.n;
    on_data(&g->exchange, piece);
    CHECK(is_state(g));
    REACH(waiting_len == 0 && g->waiting.n > 0);
}

void prove_resume(void)
{
    STUBS(take_some);
    PLANTED("etcd/rpc/request.c", "n = g->waiting.n - rest.n", "n = g->waiting.n + rest.n");
    struct grpc *g = any_call();
    piece_len = g->waiting.n;
    grpc_resume_input(g);
    CHECK(is_state(g));
    REACH(g->waiting.n > 0 && g->waiting.n < waiting_len);
}
