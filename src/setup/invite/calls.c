#include "setup/invite/calls.h"

#include "core/os/clock.h"

#define RETRY_MS 50u

void calls_fini(struct calls *c)
{
    arena_fini(&c->arena);
    client_status_fini(&c->status);
}

static bool changes_membership(enum wire_method_id method)
{
    return method == METHOD_MEMBER_ADD || method == METHOD_MEMBER_PROMOTE ||
           method == METHOD_MEMBER_REMOVE;
}

enum rc calls_run(struct calls *c, enum wire_method_id method, const void *request, void *response)
{
    const struct client_request r = {
        method, request, blocking_deadline(c->timeout_ms ? c->timeout_ms : CALLS_TIMEOUT_MS)};
    if (!response)
        response = arena_alloc(&c->arena, wire_size(wire_methods[method].response));
    for (;;) {
        enum rc rc = client_unary(c->client, &r, &c->arena, response, &c->status);
        if (rc == RC_OK || rc == RC_CANCELED || rc == RC_TIMEOUT)
            return rc;
        if (c->status.code == GRPC_PERMISSION_DENIED || c->status.code == GRPC_UNAUTHENTICATED)
            return RC_PERMISSION;
        if (c->status.code != GRPC_UNAVAILABLE || calls_failed_with(c, ETCD_UNHEALTHY))
            return RC_INVALID;
        if (changes_membership(method) || blocking_deadline(RETRY_MS) >= r.deadline_ns)
            return RC_TIMEOUT;
        if (calls_pause(client_loop_of(c->client), blocking_deadline(RETRY_MS)) != RC_OK)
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
    enum { COMPARE_MOD_REVISION = 6, OP_PUT = 2 }; /* field numbers in etcd's rpc.proto */
    struct pb_compare unchanged = {.target = PB_COMPARE_TARGET_MOD,
                                   .key = slice_str(key),
                                   .target_union_case = COMPARE_MOD_REVISION,
                                   .mod_revision = mod_revision};
    struct pb_put_request put = {.key = slice_str(key), .value = value};
    struct pb_request_op op = {.request_case = OP_PUT, .request_put = &put};
    const struct pb_txn_request txn = {
        .compare = &unchanged, .compare_n = 1, .success = &op, .success_n = 1};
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
    struct clock clock;
    os_clock_init(&clock);
    return (int64_t)(clock.wall_ns(&clock) / NS_PER_S);
}
