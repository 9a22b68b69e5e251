#include "etcd/client/calls.h"

#include "core/base/backoff.h"
#include "core/os/clock.h"

#define RETRY_MS                50u
#define RATE_LIMIT_RETRY_MS_MAX 1000u

void calls_fini(struct calls *c)
{
    arena_fini(&c->arena);
    client_status_fini(&c->status);
}

static bool is_unavailable(const struct calls *c)
{
    return c->status.code == GRPC_UNAVAILABLE && !calls_failed_with(c, ETCD_UNHEALTHY);
}

static bool is_denied(const struct calls *c)
{
    return c->status.code == GRPC_PERMISSION_DENIED || c->status.code == GRPC_UNAUTHENTICATED;
}

/* Return the time at which to retry the failed request, or BLOCKING_FOREVER if it must not be
 * retried. */
static uint64_t retry_time_ns(const struct calls *c, enum wire_method_id method,
                              struct backoff *backoff)
{
    if (c->retry == CALLS_RETRY_UNAVAILABLE && is_unavailable(c) &&
        !wire_methods[method].reconfigures)
        return blocking_deadline(RETRY_MS);
    if (c->retry == CALLS_RETRY_RATE_LIMIT && calls_failed_with(c, ETCD_REQUEST_TOO_MANY_REQUESTS))
        return blocking_deadline(backoff_next(backoff, RETRY_MS, RATE_LIMIT_RETRY_MS_MAX));
    return BLOCKING_FOREVER;
}

enum rc calls_run(struct calls *c, enum wire_method_id method, const void *request, void *response)
{
    return calls_run_in(c, method, request, &c->arena, response);
}

enum rc calls_run_in(struct calls *c, enum wire_method_id method, const void *request,
                     struct arena *arena, void *response)
{
    const struct client_request r = {
        method, request, blocking_deadline(c->timeout_ms ? c->timeout_ms : CALLS_TIMEOUT_MS)};
    return calls_run_until(c, &r, arena, response);
}

enum rc calls_run_until(struct calls *c, const struct client_request *r, struct arena *arena,
                        void *response)
{
    struct backoff backoff = {0};
    if (!response)
        response = arena_alloc(arena, wire_size(wire_methods[r->method].response));
    for (;;) {
        enum rc rc = client_unary(c->client, r, arena, response, &c->status);
        if (rc == RC_OK)
            c->lost = (struct err){0};
        if (rc == RC_OK || rc == RC_CANCELED || rc == RC_TIMEOUT)
            return rc;
        if (is_denied(c))
            return RC_PERMISSION;
        uint64_t retry_ns = retry_time_ns(c, r->method, &backoff);
        if (retry_ns >= r->deadline_ns)
            return is_unavailable(c) ? RC_TIMEOUT : RC_INVALID;
        if (calls_pause(client_loop_of(c->client), retry_ns) != RC_OK)
            return RC_CANCELED;
    }
}

enum rc calls_ensure(struct calls *c, enum wire_method_id method, const void *request,
                     enum etcd_error done)
{
    enum rc rc = calls_run(c, method, request, NULL);
    return rc == RC_INVALID && calls_failed_with(c, done) ? RC_OK : rc;
}

bool calls_failed_with(const struct calls *c, enum etcd_error e)
{
    return client_status_is(&c->status, e);
}

enum rc calls_explain(const struct calls *c, enum rc rc, const char *action, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    if (rc == RC_OK)
        return rc;
    if (rc == RC_CANCELED)
        return err_set(err, rc, "interrupted");
    client_status_print(&c->status, &text);
    if (c->status.explain.n > 0)
        buf_printf(&text, " (%.*s)", (int)c->status.explain.n, (const char *)c->status.explain.p);
    buf_append_u8(&text, '\0');
    return err_set(err, rc, "cannot %s: %s", action, (const char *)text.p);
}

struct err calls_failure(const struct calls *c)
{
    AUTO(buf_fini) struct buf text = {0};
    struct err err = {0};
    enum rc rc = calls_failed_with(c, ETCD_NO_SPACE) ? RC_NO_SPACE : RC_PROTOCOL;
    /* Recognize authentication and permission errors. The prefix "auth: " is checked because etcd
     * 3.4 sends such errors from Snapshot and HashKV with the gRPC code Unknown. */
    if (is_denied(c) || calls_failed_with(c, ETCD_USER_EMPTY) ||
        calls_failed_with(c, ETCD_AUTH_FAILED) ||
        slice_has_prefix(buf_slice(&c->status.text), SLICE_LIT("auth: ")))
        rc = RC_PERMISSION;
    client_status_print(&c->status, &text);
    if (c->status.explain.n > 0)
        buf_printf(&text, "; %.*s", (int)c->status.explain.n, (const char *)c->status.explain.p);
    buf_append_u8(&text, '\0');
    err_set(&err, rc, "%s", (const char *)text.p);
    return err;
}

enum rc calls_cannot(const struct calls *c, const char *action, struct err *err)
{
    const struct err why = calls_failure(c);
    return err_set(err, why.rc, "cannot %s: %s", action, why.text);
}

enum rc calls_get_header(struct calls *c, struct slice key, struct pb_response_header *out)
{
    const struct pb_range_request r = {.key = key.n > 0 ? key : SLICE_LIT("\0"),
                                       .count_only = true};
    struct pb_range_response response;
    enum rc rc = calls_run(c, METHOD_RANGE, &r, &response);
    if (rc != RC_OK)
        return rc;
    if (!response.header) {
        client_status_set(&c->status, GRPC_INTERNAL, "the server's response has no header");
        return RC_INVALID;
    }
    *out = *response.header;
    return RC_OK;
}

enum rc calls_get_prefix(struct calls *c, const char *prefix, bool keys_only,
                         struct pb_range_response *out)
{
    const struct pb_range_request r = {.key = slice_str(prefix),
                                       .range_end = calls_prefix_end(&c->arena, slice_str(prefix)),
                                       .keys_only = keys_only};
    return calls_run(c, METHOD_RANGE, &r, out);
}

enum rc calls_put(struct calls *c, const char *key, struct slice value)
{
    return calls_run(c, METHOD_PUT, &(struct pb_put_request){.key = slice_str(key), .value = value},
                     NULL);
}

enum rc calls_put_if(struct calls *c, const char *key, struct slice value, int64_t mod_revision,
                     bool *written)
{
    const struct pb_key_value kv = {
        .key = slice_str(key), .value = value, .mod_revision = mod_revision};
    return calls_put_all_if(c, &kv, 1, written);
}

enum rc calls_put_all_if(struct calls *c, const struct pb_key_value *kvs, size_t n, bool *written)
{
    enum { COMPARE_MOD_REVISION = 6, OP_PUT = 2 }; /* field numbers in etcd's rpc.proto */
    struct pb_compare *unchanged = arena_alloc(&c->arena, n * sizeof(*unchanged));
    struct pb_put_request *puts = arena_alloc(&c->arena, n * sizeof(*puts));
    struct pb_request_op *ops = arena_alloc(&c->arena, n * sizeof(*ops));
    for (size_t i = 0; i < n; i++) {
        unchanged[i] = (struct pb_compare){.target = PB_COMPARE_TARGET_MOD,
                                           .key = kvs[i].key,
                                           .target_union_case = COMPARE_MOD_REVISION,
                                           .mod_revision = kvs[i].mod_revision};
        puts[i] = (struct pb_put_request){.key = kvs[i].key, .value = kvs[i].value};
        ops[i] = (struct pb_request_op){.request_case = OP_PUT, .request_put = &puts[i]};
    }
    const struct pb_txn_request txn = {
        .compare = unchanged, .compare_n = n, .success = ops, .success_n = n};
    struct pb_txn_response out = {0};
    enum rc rc = calls_run(c, METHOD_TXN, &txn, &out);
    *written = rc == RC_OK && out.succeeded;
    return rc;
}

enum rc calls_delete(struct calls *c, const char *key, bool prefix)
{
    struct pb_delete_range_request r = {.key = slice_str(key)};
    if (prefix)
        r.range_end = calls_prefix_end(&c->arena, r.key);
    return calls_run(c, METHOD_DELETE_RANGE, &r, NULL);
}

struct err calls_try_snapshot(struct calls *c, uint64_t deadline_ns)
{
    AUTO(buf_fini) struct buf message = {0};
    struct err err = {0};
    struct client_call *call =
        client_open(c->client, METHOD_SNAPSHOT, deadline_ns, false, &c->status);
    if (!call)
        return err;
    client_send(call, METHOD_SNAPSHOT, &(struct pb_snapshot_request){0});
    client_call_finish(call);
    if (client_await(c->client, call, deadline_ns, &message) == RC_END) {
        client_status_copy(&c->status, client_call_status(call));
        err = calls_failure(c);
    }
    client_call_free(call);
    return err;
}

struct slice calls_value(const void *response, const char *key)
{
    return calls_find(response, key).value;
}

struct pb_key_value calls_find(const struct pb_range_response *r, const char *key)
{
    for (size_t i = 0; i < r->kvs_n; i++)
        if (slice_is(r->kvs[i].key, key))
            return r->kvs[i];
    return (struct pb_key_value){0};
}

struct slice calls_prefix_end(struct arena *arena, struct slice prefix)
{
    while (prefix.n > 0 && prefix.p[prefix.n - 1] == 0xff)
        prefix.n--;
    if (prefix.n == 0)
        return SLICE_LIT("\0"); /* no upper bound */
    char *end = arena_string(arena, prefix);
    end[prefix.n - 1] = (char)(prefix.p[prefix.n - 1] + 1);
    return slice_of(end, prefix.n);
}

enum rc calls_pause(struct blocking_loop *loop, uint64_t until_ns)
{
    do {
        if (blocking_loop_wait(loop, until_ns, loop->stop_fd))
            return RC_CANCELED;
    } while (blocking_now_ns() < until_ns);
    return RC_OK;
}

int64_t calls_now_s(void)
{
    return os_clock_wall_ms() / 1000;
}
