/* Parses and encodes gRPC header values: grpc-timeout, grpc-message, content-type and the token. */
#include "core/base/value.h"
#include "etcd/rpc/inner.h"

#include <stdio.h>

#define TIMEOUT_DIGITS_MAX 8 /* gRPC over HTTP2: TimeoutValue is at most 8 digits */

static uint64_t unit_ns(uint8_t unit)
{
    switch (unit) {
    case 'H':
        return 3600ull * NS_PER_S;
    case 'M':
        return 60ull * NS_PER_S;
    case 'S':
        return NS_PER_S;
    case 'm':
        return NS_PER_MS;
    case 'u':
        return 1000;
    case 'n':
        return 1;
    default:
        return 0;
    }
}

enum rc metadata_timeout(struct slice value, uint64_t *out_ns)
{
    if (value.n < 2 || value.n > TIMEOUT_DIGITS_MAX + 1)
        return RC_MALFORMED;
    uint64_t unit = unit_ns(value.p[value.n - 1]);
    uint64_t n = 0;
    if (unit == 0 || value_digits(slice_of(value.p, value.n - 1), 10, UINT64_MAX, &n) != RC_OK)
        return RC_MALFORMED;
    *out_ns = n > UINT64_MAX / 4 / unit ? UINT64_MAX / 4 : n * unit;
    return RC_OK;
}

void metadata_encode_text(const char *text, struct buf *out)
{
    for (const char *c = text; *c; c++) {
        if (*c >= ' ' && *c <= '~' && *c != '%')
            buf_append_u8(out, (uint8_t)*c);
        else
            buf_printf(out, "%%%02X", (unsigned)(uint8_t)*c);
    }
}

bool metadata_is_grpc(struct slice content_type)
{
    struct slice base = SLICE_LIT("application/grpc");
    if (!slice_has_prefix_fold(content_type, base))
        return false;
    return content_type.n == base.n || content_type.p[base.n] == '+' ||
           content_type.p[base.n] == ';';
}

struct slice rpc_call_peer(const struct rpc_call *call)
{
    bool connected = call->gated.conn && call->in.client == RPC_CLIENT_WAITING;
    return call->in.peer.n == 0 && connected ? http_conn_peer(call->gated.conn)->address
                                             : call->in.peer;
}

/* Copy the auth token, the certificate's user name and the peer's address, so that they live as
 * long as the call. They normally go into the call's arena. If the client streams messages, that
 * arena is reset after each message, so a separate buffer is used. */
void metadata_keep_names(struct rpc_call *call, const struct rpc_opening *o)
{
    struct slice bearer = SLICE_LIT("Bearer ");
    struct slice token = o->token;
    const struct slice holder = o->conn ? http_conn_peer(o->conn)->name : (struct slice){0};
    if (slice_has_prefix_fold(token, bearer))
        token = slice_skip(token, bearer.n);
    if (call_takes_one(call)) {
        if (token.p)
            call->token = arena_copy(&call->arena, token);
        if (o->name.n > 0)
            call->name = arena_copy(&call->arena, o->name);
        call->holder = slice_eq(holder, o->name) ? call->name : arena_copy(&call->arena, holder);
        /* Copy the peer's address too. A failed login needs the address, and the client may have
         * disconnected by then. */
        if (o->internal || o->method->spec->secret)
            call->in.peer = arena_copy(&call->arena, o->peer);
        return;
    }
    struct buf *names = &call->in.names;
    /* The extra byte keeps names->p non-NULL, so that an empty token differs from a missing
     * token. */
    buf_reserve(names, token.n + o->peer.n + o->name.n + holder.n + 1);
    buf_append_slice(names, token);
    buf_append_slice(names, o->peer);
    buf_append_slice(names, o->name);
    buf_append_slice(names, holder);
    if (token.p)
        call->token = slice_of(names->p, token.n);
    call->in.peer = slice_of(names->p + token.n, o->peer.n);
    call->name = slice_of(names->p + token.n + o->peer.n, o->name.n);
    call->holder = slice_of(call->name.p + call->name.n, holder.n);
}
