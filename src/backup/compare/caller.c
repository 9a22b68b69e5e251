#include "backup/compare/caller.h"

#include "core/base/backoff.h"

#define RETRY_MS_MIN 50u
#define RETRY_MS_MAX 1000u

void caller_fini(struct caller *c)
{
    client_status_fini(&c->status);
}

static void pause_until(struct caller *c, uint64_t until_ns)
{
    while (blocking_now_ns() < until_ns)
        (void)blocking_loop_wait(client_loop_of(c->client), until_ns, -1);
}

enum rc caller_call(struct caller *c, enum wire_method_id method, const void *request,
                    struct arena *arena, void *response)
{
    uint64_t timeout_ms = c->timeout_ms;
    if (method == METHOD_HASH_KV && timeout_ms < CALLER_HASH_TIMEOUT_MS)
        timeout_ms = CALLER_HASH_TIMEOUT_MS;
    const struct client_request call = {method, request, blocking_deadline(timeout_ms)};
    struct backoff backoff = {0};
    for (;;) {
        enum rc rc = client_unary(c->client, &call, arena, response, &c->status);
        if (rc == RC_OK || !client_status_is(&c->status, ETCD_REQUEST_TOO_MANY_REQUESTS))
            return rc;
        uint64_t retry_ns = blocking_deadline(backoff_next(&backoff, RETRY_MS_MIN, RETRY_MS_MAX));
        if (retry_ns >= call.deadline_ns)
            return rc;
        pause_until(c, retry_ns);
    }
}

enum rc caller_explain(const struct caller *c, const char *what, struct err *err)
{
    AUTO(buf_fini) struct buf reason = {0};
    enum rc rc = RC_PROTOCOL;
    if (c->status.code == GRPC_PERMISSION_DENIED || client_status_is(&c->status, ETCD_USER_EMPTY))
        rc = RC_PERMISSION;
    else if (client_status_is(&c->status, ETCD_NO_SPACE))
        rc = RC_NO_SPACE;
    client_status_print(&c->status, &reason);
    buf_append_str(&reason, c->status.explain.n > 0 ? "; " : "");
    buf_append_slice(&reason, buf_slice(&c->status.explain));
    buf_append_u8(&reason, '\0');
    return err_set(err, rc, "cannot %s: %s", what, (const char *)reason.p);
}

enum rc caller_header(struct caller *c, struct slice prefix, struct pb_response_header *out,
                      struct err *err)
{
    const struct pb_range_request ask = {.key = prefix.n > 0 ? prefix : SLICE_LIT("\0"),
                                         .count_only = true};
    struct pb_range_response answer;
    AUTO(arena_fini) struct arena arena = {0};
    if (caller_call(c, METHOD_RANGE, &ask, &arena, &answer) != RC_OK)
        return caller_explain(c, "read from the cluster", err);
    if (!answer.header)
        return err_set(err, RC_PROTOCOL, "the cluster's response has no header");
    *out = *answer.header;
    return RC_OK;
}
