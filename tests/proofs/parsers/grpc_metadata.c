/* The values of gRPC's headers, for all inputs: the timeout, the content type and the token. Also
 * the encoding of an error text, which may quote the request. */
#include "lib/arena.h"
#include "lib/rpc_http.h"

STUBS(slice_skip, slice_eq_fold);

static void havoc_position(const char **c, const char *text)
{
    CHECK(__CPROVER_same_object(*c, text) && can_read(*c, 1));
    *c = text + any_up_to(room_at(text) - 1);
}

#define LOOP_metadata_encode_text_1 INDUCTION(true, havoc_position(&c, text), havoc_buf(out))

#include "etcd/rpc/metadata.c"

void prove_timeout(void)
{
    PLANTED("etcd/rpc/metadata.c", "value.n < 2 || ", "");
    uint64_t ns;
    enum rc rc = metadata_timeout(any_slice(), &ns);
    REACH(rc == RC_OK);
}

void prove_content_type(void)
{
    PLANTED("etcd/rpc/metadata.c", "content_type.n == base.n || ", "");
    struct slice type = any_slice();
    bool is_grpc = metadata_is_grpc(type);
    REACH(is_grpc && type.n > 16);
}

void prove_error_text(void)
{
    PLANTED("etcd/rpc/metadata.c", "*c; c++", "*c; c += 2");
    struct buf out = any_buf();
    metadata_encode_text(any_string(OBJECT_MAX), &out);
    CHECK(is_buf(&out));
    REACH(out.n > 0);
}

static void serve(void *arg, struct rpc_call *call, struct slice message)
{
}

void prove_token(void)
{
    PLANTED("etcd/rpc/metadata.c", "slice_skip(token, bearer.n)",
            "slice_skip(token, bearer.n + 1)");
    struct wire_method spec = {.secret = any_bool()};
    struct rpc_method method = {&spec, any_bool() ? serve : NULL};
    struct rpc_call call = {.method = &method};
    metadata_keep_names(&call, &(struct rpc_opening){.method = &method,
                                                     .token = any_slice(),
                                                     .peer = any_slice(),
                                                     .name = any_slice(),
                                                     .conn = ANY(struct http_conn *),
                                                     .internal = any_bool()});
    CHECK(is_slice(call.token));
    CHECK(is_slice(call.in.peer));
    CHECK(is_slice(call.name));
    CHECK(is_slice(call.holder));
    REACH(!method.serve && call.token.n > 0);
}
