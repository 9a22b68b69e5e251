#include "etcd/client/mirror.h"

#include "core/base/mem.h"
#include "etcd/client/watch.h"

#include <stdlib.h>

#define BATCH_KEYS 1000 /* keys per range request during the initial copy */

/* Return the key with m->prefix replaced by m->dest_prefix. */
static struct slice renamed(const struct mirror *m, struct arena *arena, struct slice key)
{
    if (!slice_has_prefix(key, m->prefix))
        return key;
    struct slice rest = slice_skip(key, m->prefix.n);
    uint8_t *p = arena_alloc(arena, m->dest_prefix.n + rest.n + 1);
    memcpy(p, m->dest_prefix.p, m->dest_prefix.n);
    if (rest.n > 0)
        memcpy(p + m->dest_prefix.n, rest.p, rest.n);
    return slice_of(p, m->dest_prefix.n + rest.n);
}

static enum rc call_cluster(struct mirror *m, struct client *c, enum wire_method_id method,
                            const void *request, struct arena *arena, void *response)
{
    const struct client_request r = {method, request, BLOCKING_FOREVER};
    return client_unary(c, &r, arena, response, &m->source->status) == RC_OK ? RC_OK : RC_PROTOCOL;
}

/* Copy one batch of keys. Sets *more if keys remain, and *next to the key at which to continue. */
static enum rc copy_batch(struct mirror *m, const struct pb_range_request *request,
                          struct buf *next, bool *more)
{
    struct arena arena = {0};
    struct pb_range_response r;
    enum rc rc = call_cluster(m, m->source->client, METHOD_RANGE, request, &arena, &r);
    *more = rc == RC_OK && r.more && r.kvs_n > 0;
    for (size_t i = 0; rc == RC_OK && i < r.kvs_n; i++) {
        const struct pb_put_request put = {.key = renamed(m, &arena, r.kvs[i].key),
                                           .value = r.kvs[i].value};
        struct pb_put_response done;
        rc = call_cluster(m, m->destination, METHOD_PUT, &put, &arena, &done);
        m->total += rc == RC_OK;
    }
    if (*more) {
        buf_clear(next);
        buf_append_slice(next, r.kvs[r.kvs_n - 1].key);
        buf_append_u8(next, 0);
    }
    arena_fini(&arena);
    return rc;
}

/* Copy all keys under the prefix as of the current revision, and store that revision in
 * *revision. */
static enum rc copy_all(struct mirror *m, int64_t *revision)
{
    struct pb_range_request request = {
        .key = m->prefix.n ? m->prefix : SLICE_LIT("foo"),
        .count_only = true,
    };
    struct pb_range_response newest;
    struct buf next = {0};
    bool more = true;
    enum rc rc =
        call_cluster(m, m->source->client, METHOD_RANGE, &request, &m->source->arena, &newest);
    if (rc != RC_OK)
        return rc;
    *revision = newest.header ? newest.header->revision : 0;
    request = (struct pb_range_request){
        .key = m->prefix.n ? m->prefix : SLICE_LIT("\0"),
        .range_end = m->prefix.n ? calls_prefix_end(&m->source->arena, m->prefix) : SLICE_LIT("\0"),
        .limit = BATCH_KEYS,
        .revision = *revision,
    };
    while (rc == RC_OK && more) {
        rc = copy_batch(m, &request, &next, &more);
        if (more) {
            request.key = arena_copy(&m->source->arena, buf_slice(&next));
        }
    }
    buf_fini(&next);
    return rc;
}

/* Operations that go to the destination as one transaction. */
struct batch {
    struct pb_request_op *ops;
    size_t n;
};

static enum rc commit(struct mirror *m, struct batch *b, struct arena *arena)
{
    const struct pb_txn_request txn = {.success = b->ops, .success_n = b->n};
    struct pb_txn_response done;
    enum rc rc = b->n ? call_cluster(m, m->destination, METHOD_TXN, &txn, arena, &done) : RC_OK;
    b->n = 0;
    return rc;
}

static void batch_add_event(struct mirror *m, struct batch *b, const struct pb_event *e,
                            struct arena *arena)
{
    struct slice key = renamed(m, arena, e->kv->key);
    struct pb_request_op *op = &b->ops[b->n++];
    *op = (struct pb_request_op){0};
    if (e->type == PB_EVENT_TYPE_DELETE) {
        op->request_case = PB_OP_DELETE_RANGE;
        op->request_delete_range = arena_zalloc(arena, sizeof(*op->request_delete_range));
        op->request_delete_range->key = key;
    } else {
        op->request_case = PB_OP_PUT;
        op->request_put = arena_zalloc(arena, sizeof(*op->request_put));
        op->request_put->key = key;
        op->request_put->value = e->kv->value;
    }
    m->total++;
}

/* Apply the events of a watch response to the destination. Each revision becomes one transaction,
 * unless it has more than ops_max events. */
static enum rc apply(struct mirror *m, const struct pb_watch_response *r, struct arena *arena)
{
    struct batch b = {.ops = mem_calloc(m->ops_max, sizeof(*b.ops))};
    int64_t last = 0;
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < r->events_n; i++) {
        const struct pb_event *e = &r->events[i];
        if (!e->kv)
            continue;
        if (b.n == m->ops_max || (last != 0 && e->kv->mod_revision > last))
            rc = commit(m, &b, arena);
        last = e->kv->mod_revision;
        if (rc == RC_OK)
            batch_add_event(m, &b, e, arena);
    }
    if (rc == RC_OK)
        rc = commit(m, &b, arena);
    free(b.ops);
    return rc;
}

static enum rc mirror_changes(struct mirror *m, int64_t revision)
{
    const struct client_watch_options opt = {
        .key = m->prefix,
        .range_end = m->prefix.n ? calls_prefix_end(&m->source->arena, m->prefix) : SLICE_LIT("\0"),
        .revision = revision,
    };
    struct client_watch *w = client_watch_new(m->source->client, &opt);
    enum rc rc = RC_OK;
    while (rc == RC_OK) {
        struct arena arena = {0};
        struct pb_watch_response r;
        rc = RC_END;
        if (client_watch_await(w, -1, &arena, &r) != RC_OK)
            m->ended = SLICE_LIT("the watch on the source cluster ended unexpectedly");
        else if (r.compact_revision != 0)
            m->ended = slice_str(etcd_error_text(ETCD_COMPACTED));
        else if (r.canceled)
            m->ended = arena_copy(&m->source->arena, r.cancel_reason);
        else
            rc = apply(m, &r, &arena);
        arena_fini(&arena);
    }
    client_watch_free(w);
    return rc;
}

enum rc mirror_run(struct mirror *m, int64_t revision)
{
    enum rc rc = revision <= 0 ? copy_all(m, &revision) : RC_OK;
    return rc == RC_OK ? mirror_changes(m, revision + 1) : rc;
}
