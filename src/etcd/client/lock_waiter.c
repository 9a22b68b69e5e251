#include "etcd/client/lock_waiter.h"

#include "core/os/process.h"
#include "etcd/client/watch.h"

#include <inttypes.h>
#include <stdio.h>

static struct slice concat(struct arena *arena, struct slice a, const char *b)
{
    struct buf text = {0};
    buf_append_slice(&text, a);
    buf_append_str(&text, b);
    struct slice s = arena_copy(arena, buf_slice(&text));
    buf_fini(&text);
    return s;
}

static enum rc call(struct lock_waiter *c, uint64_t timeout_ms, enum wire_method_id method,
                    const void *request, void *response)
{
    const struct client_request r = {method, request, blocking_deadline(timeout_ms)};
    return calls_run_until(c->calls, &r, &c->calls->arena, response);
}

bool lock_waiter_open(struct lock_waiter *c, struct slice name, int64_t ttl_s)
{
    const struct pb_lease_grant_request request = {.ttl = ttl_s};
    struct pb_lease_grant_response response;
    char id[32];
    if (call(c, BLOCKING_FOREVER, METHOD_LEASE_GRANT, &request, &response) != RC_OK)
        return false;
    snprintf(id, sizeof(id), "%" PRIx64, (uint64_t)response.id);
    c->prefix = concat(&c->calls->arena, name, "/");
    c->key = concat(&c->calls->arena, c->prefix, id);
    c->lease = response.id;
    c->session = client_session_new(c->calls->client, response.id, response.ttl, NULL, NULL);
    return true;
}

/* Delete the waiter's key. After a signal, do not wait long for an unreachable server, because the
 * key is also deleted when its lease expires. */
static bool drop_key(struct lock_waiter *c, bool stopped)
{
    const struct pb_delete_range_request request = {.key = c->key};
    struct pb_delete_range_response response;
    c->claims = false;
    uint64_t timeout_ms = stopped ? c->stop_timeout_ms : BLOCKING_FOREVER;
    return call(c, timeout_ms, METHOD_DELETE_RANGE, &request, &response) == RC_OK;
}

void lock_waiter_close(struct lock_waiter *c)
{
    /* If a signal has interrupted a call, delete the key that this waiter may have created. */
    if (c->claims && process_take_stop(client_loop_of(c->calls->client)->stop_fd))
        (void)drop_key(c, true);
    client_session_free(c->session);
}

/* Put the waiter's key unless it exists, and get its creation revision. */
static bool put_key(struct lock_waiter *c, struct slice value)
{
    struct pb_compare absent = {.target = PB_COMPARE_TARGET_CREATE,
                                .target_union_case = PB_TARGET_CREATE_REVISION,
                                .key = c->key};
    struct pb_put_request put = {.key = c->key, .value = value, .lease = c->lease};
    struct pb_range_request get = {.key = c->key};
    struct pb_request_op success = {.request_case = PB_OP_PUT, .request_put = &put};
    struct pb_request_op failure = {.request_case = PB_OP_RANGE, .request_range = &get};
    const struct pb_txn_request txn = {&absent, 1, &success, 1, &failure, 1};
    struct pb_txn_response r;
    c->claims = true;
    if (call(c, BLOCKING_FOREVER, METHOD_TXN, &txn, &r) != RC_OK)
        return false;
    c->revision = c->won_at = r.header ? r.header->revision : 0;
    const struct pb_range_response *there = r.responses_n ? r.responses[0].response_range : NULL;
    if (!r.succeeded && there && there->kvs_n > 0)
        c->revision = there->kvs[0].create_revision;
    return true;
}

/* Find the newest key that is older than the waiter's key. Returns RC_END if there is none. */
static enum rc find_predecessor(struct lock_waiter *c, struct slice *key, int64_t *revision)
{
    const struct pb_range_request request = {
        .key = c->prefix,
        .range_end = calls_prefix_end(&c->calls->arena, c->prefix),
        .limit = 1,
        .sort_order = PB_SORT_ORDER_DESCEND,
        .sort_target = PB_SORT_TARGET_CREATE,
        .max_create_revision = c->revision - 1,
    };
    struct pb_range_response r;
    if (c->revision <= 1)
        return RC_END;
    if (call(c, BLOCKING_FOREVER, METHOD_RANGE, &request, &r) != RC_OK)
        return RC_CLOSED;
    if (r.kvs_n == 0)
        return RC_END;
    *key = r.kvs[0].key;
    *revision = r.header ? r.header->revision : 0;
    return RC_OK;
}

/* Run one event loop iteration. Returns LOCK_WON if the caller may continue, because the lease is
 * alive and no signal has arrived. */
static enum lock_end wait_once(struct lock_waiter *c)
{
    if (!client_session_alive(c->session))
        return LOCK_EXPIRED;
    struct blocking_loop *loop = client_loop_of(c->calls->client);
    return blocking_loop_wait(loop, BLOCKING_FOREVER, loop->stop_fd) ? LOCK_STOPPED : LOCK_WON;
}

static bool has_delete(const struct pb_watch_response *r)
{
    for (size_t i = 0; i < r->events_n; i++) {
        if (r->events[i].type == PB_EVENT_TYPE_DELETE)
            return true;
    }
    return false;
}

/* Watch the key until it is deleted. Returns LOCK_WON in that case. */
static enum lock_end wait_for_delete(struct lock_waiter *c, struct slice key, int64_t revision)
{
    const struct client_watch_options opt = {.key = key, .revision = revision};
    struct client_watch *w = client_watch_new(c->calls->client, &opt);
    enum lock_end end = LOCK_WON;
    bool gone = false;
    while (end == LOCK_WON && !gone) {
        struct arena arena = {0};
        struct pb_watch_response r;
        enum rc rc = client_watch_next(w, &arena, &r);
        gone = rc == RC_OK && has_delete(&r);
        if (rc == RC_OK && r.canceled) {
            client_status_set(&c->calls->status, GRPC_UNKNOWN, "%.*s", (int)r.cancel_reason.n,
                              (const char *)r.cancel_reason.p);
            end = LOCK_FAILED;
        } else if (rc == RC_AGAIN) {
            end = wait_once(c);
        }
        arena_fini(&arena);
    }
    client_watch_free(w);
    return end;
}

/* Check that the waiter's key still exists, because its lease may have expired during the wait. */
static enum lock_end check_key(struct lock_waiter *c)
{
    const struct pb_range_request request = {.key = c->key};
    struct pb_range_response r;
    if (call(c, BLOCKING_FOREVER, METHOD_RANGE, &request, &r) != RC_OK)
        return LOCK_FAILED;
    c->won_at = r.header ? r.header->revision : 0;
    return r.kvs_n > 0 ? LOCK_WON : LOCK_EXPIRED;
}

enum lock_end lock_waiter_enter(struct lock_waiter *c, struct slice value)
{
    struct slice key;
    int64_t revision;
    bool waited = false;
    enum rc rc;
    if (!put_key(c, value))
        return LOCK_FAILED;
    while ((rc = find_predecessor(c, &key, &revision)) == RC_OK) {
        enum lock_end end = wait_for_delete(c, key, revision);
        if (end != LOCK_WON) {
            lock_waiter_leave(c);
            return end;
        }
        waited = true;
    }
    if (rc != RC_END)
        return LOCK_FAILED;
    return waited ? check_key(c) : LOCK_WON;
}

enum lock_end lock_waiter_hold(struct lock_waiter *c)
{
    enum lock_end end;
    do
        end = wait_once(c);
    while (end == LOCK_WON);
    return end;
}

bool lock_waiter_leave(struct lock_waiter *c)
{
    return drop_key(c, process_take_stop(client_loop_of(c->calls->client)->stop_fd));
}
