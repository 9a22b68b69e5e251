/* The service moatpb.Inspect, an extension that etcd does not have. It reports space usage by key
 * prefix, the busiest prefixes, slow watchers and the largest leases. */
#include "core/base/compare.h"
#include "core/base/text.h"
#include "core/env/metrics.h"
#include "db/mvcc/usage.h"
#include "db/mvcc/watch.h"
#include "db/state/lessor.h"
#include "server/v3/access.h"
#include "server/v3/postpone.h"
#include "server/v3/user_usage.h"
#include "server/v3/watch.h"

#include <inttypes.h>
#include <stdio.h>

#define QUOTA_USED_UP                                                                              \
    "the storage quota (--quota-backend-bytes) is exceeded: delete keys and compact"
#define GROUPS_DEFAULT 1000
#define TOP_DEFAULT    10
#define TOP_KEY_MAX    1024u /* bytes shown of a watcher's key and range_end */
#define TOP_MAX        100u  /* maximum number of entries in each list */
#define EXPLAIN_GROUPS 3u
#define EXPLAIN_PREFIX 64 /* bytes shown of a prefix */
#define EXPLAIN_NS     NS_PER_S

static struct pb_weight weight_of(const struct index_weight *w)
{
    return (struct pb_weight){
        .keys = (int64_t)w->keys, .bytes = (int64_t)w->bytes, .revisions = (int64_t)w->revisions};
}

static void reply_usage(struct api *a, struct rpc_call *call, const struct usage *u)
{
    struct pb_response_header header = api_header(a);
    struct pb_weight total = weight_of(&u->total);
    struct pb_weight direct = weight_of(&u->direct);
    struct pb_weight unsplit = weight_of(&u->unsplit);
    struct pb_weight *weights = arena_alloc(&call->arena, u->n * sizeof(*weights));
    struct pb_usage_group *groups = arena_zalloc(&call->arena, u->n * sizeof(*groups));
    for (size_t i = 0; i < u->n; i++) {
        weights[i] = weight_of(&u->groups[i].weight);
        groups[i].prefix = buf_slice(&u->groups[i].prefix);
        groups[i].weight = &weights[i];
    }
    struct pb_usage_response out = {.header = &header,
                                    .prefix = buf_slice(&u->prefix),
                                    .total = &total,
                                    .direct = &direct,
                                    .unsplit = &unsplit,
                                    .groups = groups,
                                    .groups_n = u->n};
    api_reply(call, &wire_usage_response, &out);
}

/* Convert a prefix to an etcd key range. Return the range's `key`, and write its `range_end` to
 * `end`. */
static struct slice range_below(struct slice prefix, struct buf *end)
{
    usage_range_end(prefix, end);
    if (end->n == 0)
        buf_append_u8(end, 0);
    return prefix.n ? prefix : SLICE_LIT("\0");
}

static bool may_read_below(struct api *a, struct rpc_call *call, struct slice prefix)
{
    struct buf end = {0};
    struct slice key = range_below(prefix, &end);
    bool may = access_may(a, call, AUTH_READ, key, buf_slice(&end));
    buf_fini(&end);
    return may;
}

/* Require read permission for all keys below the prefix, because sizes reveal which keys exist. On
 * denial, fail the call. */
static bool may_see(struct api *a, struct rpc_call *call, struct slice prefix)
{
    struct buf end = {0};
    struct slice key = range_below(prefix, &end);
    bool may = access_allows(a, call, AUTH_READ, key, buf_slice(&end));
    buf_fini(&end);
    return may;
}

void serve_usage(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_usage_request r;
    struct usage u;
    if (postpone_request(a, call, serve_usage, message))
        return;
    if (!api_decode(call, &wire_usage_request, message, &r))
        return;
    if (r.delimiter.n > 1 || r.limit < 0 || r.limit > USAGE_STEPS_MAX) {
        rpc_fail(call, GRPC_INVALID_ARGUMENT,
                 "moat: the key delimiter must be one byte, and the number of prefixes to list at "
                 "most 10000",
                 NULL);
        return;
    }
    if (!may_see(a, call, r.prefix))
        return;
    usage_find(state_kv(a->state),
               &(struct usage_request){.prefix = r.prefix,
                                       .delimiter = r.delimiter.n ? r.delimiter.p[0] : '/',
                                       .descend = r.descend,
                                       .name_keys = r.name_keys,
                                       .groups_max = r.limit ? (size_t)r.limit : GROUPS_DEFAULT},
               &u);
    usage_sort(&u);
    if (user_share_admit_visits(call, min_u64(u.n + u.direct.revisions, USAGE_STEPS_MAX)))
        reply_usage(a, call, &u);
    usage_fini(&u);
}

/* ---- Top: busy prefixes, slow watchers and large leases ---- */

/* List the most frequently changed prefixes, omitting those that the caller may not read. */
static void find_hottest(struct api *a, struct rpc_call *call, size_t max,
                         struct pb_top_response *out)
{
    struct hot_prefix hottest[TOP_MAX];
    uint64_t window_ns;
    size_t n = kv_hottest(state_kv(a->state), hottest, TOP_MAX, &window_ns);
    out->prefixes = arena_zalloc(&call->arena, n * sizeof(*out->prefixes));
    out->window_ms = (int64_t)(window_ns / NS_PER_MS);
    for (size_t i = 0; i < n && out->prefixes_n < max; i++) {
        if (may_read_below(a, call, hottest[i].prefix))
            out->prefixes[out->prefixes_n++] = (struct pb_hot_prefix){
                .prefix = hottest[i].prefix, .changes = (int64_t)hottest[i].changes};
    }
}

static void find_slow(struct api *a, struct rpc_call *call, size_t max, struct pb_top_response *out)
{
    struct watcher *slowest[TOP_MAX];
    struct watch_stats stats;
    watch_stats(state_kv(a->state), &stats);
    out->watchers = (int64_t)stats.watchers;
    out->watchers_slow = (int64_t)stats.slow;
    size_t n = watch_slowest(state_kv(a->state), slowest, TOP_MAX);
    out->slow = arena_zalloc(&call->arena, n * sizeof(*out->slow));
    for (size_t i = 0; i < n && out->slow_n < max; i++) {
        struct pb_slow_watcher *w = &out->slow[out->slow_n];
        watch_describe(slowest[i], w);
        if (!access_may(a, call, AUTH_READ, w->key, w->range_end))
            continue;
        out->slow_n++;
        w->key.n = w->key.n < TOP_KEY_MAX ? w->key.n : TOP_KEY_MAX;
        w->range_end.n = w->range_end.n < TOP_KEY_MAX ? w->range_end.n : TOP_KEY_MAX;
    }
}

static void find_biggest(struct api *a, struct arena *arena, size_t max,
                         struct pb_top_response *out)
{
    const struct lease *biggest[TOP_MAX];
    const struct leases *ls = state_leases(a->state);
    out->leases = (int64_t)leases_count(ls);
    out->leased_keys = (int64_t)leases_key_count(ls);
    out->biggest_n = leases_biggest(ls, biggest, max);
    out->biggest = arena_zalloc(arena, out->biggest_n * sizeof(*out->biggest));
    for (size_t i = 0; i < out->biggest_n; i++) {
        uint64_t left_ns = lessor_left_ns(state_lessor(a->state), biggest[i]);
        out->biggest[i] = (struct pb_big_lease){.id = biggest[i]->id,
                                                .ttl = (int64_t)(left_ns / NS_PER_S),
                                                .granted_ttl = biggest[i]->ttl,
                                                .keys = (int64_t)biggest[i]->key_n};
    }
}

/* Fill in the totals. `reads` counts since the server started; the other values are current. */
static void count_all(struct api *a, struct pb_top_response *out)
{
    const struct metrics *m = a->opt.env->metrics;
    struct storage_stats sizes;
    state_sizes(a->state, &sizes);
    out->reads = m ? (int64_t)m->mvcc_ranges : 0;
    out->connections = m ? (int64_t)m->connections : 0;
    out->db_size = (int64_t)sizes.file_bytes;
    out->db_size_in_use = (int64_t)sizes.used_bytes;
    out->db_size_quota = a->opt.quota_bytes;
}

void serve_top(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_top_request r;
    if (postpone_request(a, call, serve_top, message))
        return;
    if (!api_decode(call, &wire_top_request, message, &r))
        return;
    if (r.limit < 0 || r.limit > TOP_MAX) {
        rpc_fail(call, GRPC_INVALID_ARGUMENT,
                 "moat: the number of results to list must be at most 100", NULL);
        return;
    }
    struct pb_response_header header = api_header(a);
    struct pb_top_response out = {.header = &header};
    count_all(a, &out);
    size_t max = r.limit ? (size_t)r.limit : TOP_DEFAULT;
    find_hottest(a, call, max, &out);
    find_slow(a, call, max, &out);
    find_biggest(a, &call->arena, max, &out);
    user_usage_top(a, &call->arena, max, &out);
    api_reply(call, &wire_top_response, &out);
}

/* ---- Explaining an exceeded quota to the client ---- */

static void list_one(const char *before, struct slice prefix, const struct index_weight *w,
                     struct buf *out)
{
    size_t shown = prefix.n < EXPLAIN_PREFIX ? prefix.n : EXPLAIN_PREFIX;
    buf_append_str(out, before);
    text_append_shown(slice_of(prefix.p, shown), out);
    buf_printf(out, " (%" PRIu64 " keys, %" PRIu64 " bytes, %" PRIu64 " revisions)", w->keys,
               w->bytes, w->revisions);
}

/* Append the largest prefixes in descending order of size, skipping empty ones. */
static void list_largest(const struct usage *u, struct buf *out)
{
    bool direct = u->n == 0 || u->direct.bytes > u->groups[0].weight.bytes;
    size_t listed = direct;
    if (u->total.revisions == 0)
        return;
    buf_append_str(out, "; largest prefixes: ");
    if (direct)
        list_one(u->prefix.n ? "directly below " : "keys without a /", buf_slice(&u->prefix),
                 &u->direct, out);
    for (size_t i = 0; i < u->n && listed < EXPLAIN_GROUPS; i++) {
        const struct usage_group *g = &u->groups[i];
        if (g->weight.revisions == 0)
            break;
        list_one(listed++ ? ", " : "", buf_slice(&g->prefix), &g->weight, out);
    }
}

const char *api_explain_space(struct api *a, struct rpc_call *call)
{
    if (!call || !may_read_below(a, call, (struct slice){0}))
        return QUOTA_USED_UP;
    uint64_t now = env_now_ns(a->opt.env);
    if (a->space.text.n > 0 && now - a->space.computed_ns < EXPLAIN_NS)
        /* Reuse the cached explanation, because many writes may be refused in a short time. */
        return (const char *)a->space.text.p;
    struct usage u = {0};
    /* Measure the space used by each prefix. Skip this while the keys of a large expired or revoked
     * lease are being deleted in the background, because measuring would then block the event
     * loop. */
    if (!kv_is_deferring(state_kv(a->state)))
        usage_find(state_kv(a->state),
                   &(struct usage_request){
                       .delimiter = '/', .descend = true, .groups_max = GROUPS_DEFAULT},
                   &u);
    usage_sort(&u);
    buf_clear(&a->space.text);
    buf_append_str(&a->space.text,
                   "the storage quota (--quota-backend-bytes) is exceeded: delete keys and "
                   "compact, then disarm the alarm (etcdctl alarm disarm)");
    list_largest(&u, &a->space.text);
    buf_append_u8(&a->space.text, 0);
    a->space.computed_ns = now;
    usage_fini(&u);
    return (const char *)a->space.text.p;
}
