/* Maintenance.Snapshot, Maintenance.Hash and Backup.Meta. For each, a worker thread reads the
 * database.
 *
 * A snapshot first waits until the database contains everything that was applied at the time of the
 * request. It then computes the file's size (db/snapshot/stream.h) and produces the file piece by
 * piece, each one while the client reads the previous one. The last message is the SHA-256 of all
 * pieces.
 *
 * While a snapshot is being sent, compactions must wait to delete old revisions. If the database
 * grows by more than API_VIEW_GROWTH_MAX meanwhile, slow downloads are aborted, and new snapshots
 * wait until the compaction has finished. Backup.Meta is a snapshot without keys, so it delays no
 * compaction. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/crypto/digest.h"
#include "core/env/metrics.h"
#include "db/snapshot/stream.h"
#include "server/v3/inner.h"

#include <stdio.h>
#include <stdlib.h>

#define BLOB_BYTES (32u << 10) /* snapshot bytes per message, as in etcd */
#define QUEUED_FEW (32u << 10) /* send the next piece when at most this much is queued */

enum view_kind { VIEW_SNAPSHOT, VIEW_META, VIEW_HASH };

struct view_call {
    struct job job;
    struct list link; /* in api.views */
    struct api *api;
    struct rpc_call *call; /* NULL if the client has disconnected */
    uint64_t index; /* The call waits until the database contains the log entry with this index. */
    uint64_t begun_ns;
    enum view_kind kind;
    /* For Backup.Meta: the digest of the data that the client already has, or all zeros. */
    uint8_t known[DIGEST_SHA256_LEN];
    bool begun;
    bool busy; /* a worker job is running */
    enum rc rc;
    struct err err;
    char version[DOWNGRADE_VERSION_MAX];
    uint32_t hash;
    struct kv_hold hold_sweep;
    bool held;
    /* Revision of a compaction that has been delayed too long. This snapshot waits until that
     * compaction has deleted its old revisions. */
    int64_t after;
    struct snapshot_stream *stream;
    struct digest *digest;
    struct buf piece;   /* the next data to send, once the client has read the previous piece */
    struct timer stall; /* fires if the client does not read the previous piece in time */
    uint64_t sent;
    struct timer overdue; /* limits how long this snapshot may delay a compaction */
    /* Database size when this snapshot began, or when an earlier, overlapping snapshot began. */
    uint64_t used_at_begin;
};

static void free_view(struct view_call *v)
{
    must(!v->busy);
    list_remove(&v->link);
    timer_stop(v->api->opt.env->timers, &v->stall);
    timer_stop(v->api->opt.env->timers, &v->overdue);
    v->api->views_n--;
    if (v->held)
        kv_hold_release(&v->hold_sweep);
    digest_abandon(v->digest);
    snapshot_stream_free(v->stream);
    buf_fini(&v->piece);
    free(v);
}

/* ---- Functions that run on a worker thread ---- */

static struct snapshot_source source_of(const struct view_call *v)
{
    const struct api_options *opt = &v->api->opt;
    const struct api_member *m = &opt->self;
    return (struct snapshot_source){.storage = opt->storage,
                                    .member = {m->id, m->name, m->peer_urls, m->peer_url_count,
                                               m->client_urls, m->client_url_count},
                                    .storage_version = v->version};
}

static void hash(struct job *job)
{
    struct view_call *v = CONTAINER_OF(job, struct view_call, job);
    struct snapshot_source src = source_of(v);
    src.view = src.storage->ops->view_open(v->api->opt.storage);
    if (!src.view) {
        v->rc = err_set(&v->err, RC_LIMIT, "too many database read transactions are open");
        return;
    }
    v->rc = snapshot_hash(&src, &v->hash);
    src.storage->ops->view_close(src.view);
}

static void make_piece(struct job *job)
{
    struct view_call *v = CONTAINER_OF(job, struct view_call, job);
    v->rc = snapshot_stream_step(v->stream, &v->err);
    digest_add(v->digest, buf_slice(&v->piece));
}

/* ---- Functions that run on the event loop ---- */

static void submit(struct view_call *v, void (*run)(struct job *), void (*done)(struct job *))
{
    v->busy = true;
    v->job = (struct job){.run = run, .done = done};
    worker_submit(v->api->opt.env->workers, QUEUE_POOL, &v->job);
}

static void fail(struct view_call *v)
{
    if (v->rc == RC_CORRUPT)
        rpc_fail_etcd(v->call, ETCD_CORRUPT, "the stored data is damaged");
    else
        rpc_fail(v->call, GRPC_UNAVAILABLE, "etcdserver: cannot make a snapshot",
                 v->err.text[0] ? v->err.text : NULL);
    free_view(v);
}

static void send_blob(struct view_call *v, struct slice blob, uint64_t remaining)
{
    struct buf body = {0};
    rpc_body_begin(&body);
    if (v->kind == VIEW_META) {
        struct pb_response_header header = api_header(v->api);
        struct pb_backup_meta_response out = {.header = &header,
                                              .remaining_bytes = remaining,
                                              .blob = blob,
                                              .revision = snapshot_stream_revision(v->stream),
                                              .digest = snapshot_stream_digest(v->stream)};
        wire_encode(&wire_backup_meta_response, &out, &body);
    } else {
        struct pb_snapshot_response out = {
            .remaining_bytes = remaining, .blob = blob, .version = slice_str(v->version)};
        wire_encode(&wire_snapshot_response, &out, &body);
    }
    rpc_send(v->call, &body);
}

static void cut_off(struct view_call *v, const char *limit, const char *explain)
{
    log_info(v->api->opt.env->log, "api.slow_snapshot_ended", "limit", STR(limit), "sent",
             U64(v->sent), "why", STR(explain));
    /* Also log the event under the name that it had in moat 0.1. */
    log_debug(v->api->opt.env->log, "api.slow_snapshot", "sent", U64(v->sent));
    rpc_fail_etcd(v->call, ETCD_TIMEOUT, explain);
    v->call = NULL;
    if (!v->busy)
        free_view(v);
}

/* Abort a download whose client has stopped reading, because it occupies one of the few
 * API_VIEWS_MAX slots. */
static void stalled(struct timer *t)
{
    cut_off(CONTAINER_OF(t, struct view_call, stall), "API_VIEW_STALL_MS",
            "the client read the snapshot too slowly");
}

static uint64_t bytes_used(const struct api *a)
{
    struct storage_stats stats;
    storage_stats(a->opt.storage, &stats);
    return stats.used_bytes;
}

/* Check whether the database has grown so much that this snapshot may no longer delay a compaction.
 * Return the name of the exceeded limit, or NULL if no limit is exceeded. */
static const char *outgrown(const struct view_call *v)
{
    if (bytes_used(v->api) > v->used_at_begin + v->api->view_growth_max)
        return "API_VIEW_GROWTH_MAX";
    return state_over_quota(v->api->state, API_VIEW_QUOTA_LEFT) ? "API_VIEW_QUOTA_LEFT" : NULL;
}

/* Abort a slow download only if it blocks a compaction and the database has grown too much.
 * Otherwise check again in a second. */
static void overdue(struct timer *t)
{
    struct view_call *v = CONTAINER_OF(t, struct view_call, overdue);
    if (!v->call) /* the client is gone; the running job will free v */
        return;
    const char *limit = kv_sweep_waits(state_kv(v->api->state)) ? outgrown(v) : NULL;
    if (limit)
        cut_off(v, limit,
                "the client read the snapshot too slowly: the transfer blocked compaction, and the "
                "database grew too much");
    else
        env_after(v->api->opt.env, &v->overdue, NS_PER_S);
}

/* Send v->piece to the client, and reuse its buffer for the next piece of the snapshot. */
static void send_piece(struct view_call *v)
{
    uint64_t size = snapshot_stream_size(v->stream);
    for (struct slice left = buf_slice(&v->piece); left.n > 0;) {
        size_t n = left.n < BLOB_BYTES ? left.n : BLOB_BYTES;
        v->sent += n;
        send_blob(v, slice_of(left.p, n), size - v->sent);
        left = slice_skip(left, n);
    }
    buf_clear(&v->piece);
}

static void send_end(struct view_call *v)
{
    uint8_t sum[DIGEST_SHA256_LEN];
    digest_end(v->digest, sum);
    v->digest = NULL;
    send_blob(v, slice_of(sum, sizeof(sum)), 0);
    if (v->kind == VIEW_SNAPSHOT)
        env_observe_ns(v->api->opt.env, backend_snapshot,
                       env_now_ns(v->api->opt.env) - v->begun_ns);
    rpc_end(v->call);
    free_view(v);
}

static void piece_made(struct job *job);

/* Send the finished piece, if any, once the client is ready for it. Then start producing the next
 * piece. */
static void continue_snapshot(struct view_call *v)
{
    struct env *env = v->api->opt.env;
    if (v->piece.n > 0 && rpc_queued(v->call) > QUEUED_FEW) {
        env_after(env, &v->stall, (uint64_t)API_VIEW_STALL_MS * NS_PER_MS);
        return;
    }
    timer_stop(env->timers, &v->stall);
    send_piece(v);
    if (v->rc == RC_END)
        send_end(v);
    else
        submit(v, make_piece, piece_made);
}

/* Once the snapshot's size is known, start the timer that limits how long it may delay a
 * compaction. */
static void set_limit(struct view_call *v)
{
    uint64_t size = snapshot_stream_size(v->stream);
    uint64_t ms = API_VIEW_HOLD_MS + size / API_VIEW_BYTES_PER_MS;
    if (v->held && size > 0 && !timer_active(&v->overdue))
        env_after(v->api->opt.env, &v->overdue, ms * NS_PER_MS);
}

static void piece_made(struct job *job)
{
    struct view_call *v = CONTAINER_OF(job, struct view_call, job);
    v->busy = false;
    if (!v->call) {
        free_view(v);
    } else if (v->rc != RC_OK && v->rc != RC_END) {
        fail(v);
    } else if (v->kind == VIEW_META &&
               slice_eq(snapshot_stream_digest(v->stream), slice_of(v->known, sizeof(v->known)))) {
        send_blob(v, (struct slice){0}, 0);
        rpc_end(v->call);
        free_view(v);
    } else {
        set_limit(v);
        continue_snapshot(v);
    }
}

static void reply_hash(struct view_call *v)
{
    struct pb_response_header header = api_header(v->api);
    struct pb_hash_response out = {.header = &header, .hash = v->hash};
    env_observe_ns(v->api->opt.env, hash, env_now_ns(v->api->opt.env) - v->begun_ns);
    api_reply(v->call, &wire_hash_response, &out);
    free_view(v);
}

static void hashed(struct job *job)
{
    struct view_call *v = CONTAINER_OF(job, struct view_call, job);
    v->busy = false;
    if (!v->call)
        free_view(v);
    else if (v->rc != RC_OK)
        fail(v);
    else
        reply_hash(v);
}

static void hold_sweep(struct view_call *v)
{
    kv_hold_sweep(state_kv(v->api->state), &v->hold_sweep);
    v->held = true;
}

static bool may_begin(struct view_call *v)
{
    struct kv *kv = state_kv(v->api->state);
    if (v->begun || state_flushed(v->api->state) < v->index)
        return false;
    if (v->kind != VIEW_SNAPSHOT)
        return true;
    if (!v->held && (kv_swept(kv, v->after) || kv_sweep_is_damaged(kv)))
        hold_sweep(v);
    return v->held && kv_hold_in_force(kv);
}

static void begin_if_stored(struct view_call *v)
{
    struct api *a = v->api;
    if (!may_begin(v))
        return;
    v->begun = true;
    if (v->kind == VIEW_HASH) {
        submit(v, hash, hashed);
        return;
    }
    struct snapshot_source src = source_of(v);
    v->stream = snapshot_stream_new(a->opt.storage, &src, &v->piece);
    if (v->kind == VIEW_META)
        snapshot_stream_omit_keys(v->stream);
    v->digest = digest_begin();
    continue_snapshot(v);
}

void api_begin_views(struct api *a)
{
    list_each (item, &a->views)
        begin_if_stored(CONTAINER_OF(item, struct view_call, link));
}

/* Keep compactions from deleting old revisions while this snapshot is read. That deletion is called
 * the sweep. If a sweep is already waiting and the database has grown too much, let the sweep run
 * first.
 *
 * When snapshots overlap, measure the growth from the start of the earliest one, so that a series
 * of snapshots cannot block a sweep forever. */
static void hold_sweep_if_allowed(struct view_call *v)
{
    struct kv *kv = state_kv(v->api->state);
    bool waits = kv_sweep_waits(kv);
    list_each (item, &v->api->views) {
        struct view_call *other = CONTAINER_OF(item, struct view_call, link);
        if (waits && other->held && other->used_at_begin < v->used_at_begin)
            v->used_at_begin = other->used_at_begin;
    }
    if (waits && outgrown(v))
        v->after = kv_compacted(kv);
    else
        hold_sweep(v);
}

static struct view_call *new_view(struct api *a, struct rpc_call *call, enum view_kind kind)
{
    if (a->views_n >= API_VIEWS_MAX) {
        rpc_fail_etcd(
            call, ETCD_REQUEST_TOO_MANY_REQUESTS,
            "too many snapshots are being created or sent; try again when one has finished");
        return NULL;
    }
    struct view_call *v = mem_zalloc(sizeof(*v));
    v->api = a;
    v->call = call;
    v->kind = kind;
    v->stall.fire = stalled;
    v->overdue.fire = overdue;
    v->index = state_applied(a->state);
    state_request_flush(a->state);
    v->begun_ns = env_now_ns(a->opt.env);
    v->used_at_begin = bytes_used(a);
    /* During a switch from etcd 3.4, label the snapshot as 3.5, because etcd 3.6 refuses older
     * storage versions. */
    snprintf(v->version, sizeof(v->version), "%s",
             state_etcd_version(a->state) == 4 ? "3.5.0" : api_cluster_version(a));
    list_add_tail(&a->views, &v->link);
    a->views_n++;
    if (kind == VIEW_SNAPSHOT)
        hold_sweep_if_allowed(v);
    return v;
}

void serve_snapshot(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_snapshot_request r;
    if (!api_decode(call, &wire_snapshot_request, message, &r))
        return;
    struct view_call *v = new_view(arg, call, VIEW_SNAPSHOT);
    if (!v)
        return;
    call->user = v;
    begin_if_stored(v);
}

void serve_backup_meta(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_backup_meta_request r;
    if (!api_decode(call, &wire_backup_meta_request, message, &r))
        return;
    struct view_call *v = new_view(arg, call, VIEW_META);
    if (!v)
        return;
    if (r.known_digest.n == sizeof(v->known))
        memcpy(v->known, r.known_digest.p, sizeof(v->known));
    call->user = v;
    begin_if_stored(v);
}

void serve_hash(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_hash_request r;
    if (!api_decode(call, &wire_hash_request, message, &r))
        return;
    struct view_call *v = new_view(arg, call, VIEW_HASH);
    if (!v)
        return;
    begin_if_stored(v);
}

static void drained(void *arg, struct rpc_call *call)
{
    struct view_call *v = call->user;
    (void)arg;
    if (v && !v->busy && v->piece.n > 0) /* while busy, the worker owns v->piece */
        continue_snapshot(v);
}

static void closed(void *arg, struct rpc_call *call)
{
    struct view_call *v = call->user;
    (void)arg;
    if (!v)
        return;
    v->call = NULL;
    if (!v->busy)
        free_view(v);
}

const struct rpc_stream_ops api_snapshot_stream = {
    .drained = drained, .closed = closed, .parts = true};

void api_stop_views(struct api *a)
{
    list_each (item, &a->views) {
        struct view_call *v = CONTAINER_OF(item, struct view_call, link);
        if (v->call)
            rpc_fail_etcd(v->call, ETCD_STOPPED, NULL);
        v->call = NULL;
        if (!v->busy)
            free_view(v);
    }
    worker_drain(a->opt.env->workers, QUEUE_POOL);
    must(list_empty(&a->views));
}
