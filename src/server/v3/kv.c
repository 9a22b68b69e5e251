/* The KV service (etcd's rpc.proto, service KV). */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/wr.h"
#include "core/env/metrics.h"
#include "db/state/check.h"
#include "db/state/lease_deferred.h"
#include "db/state/work.h"
#include "server/v3/access.h"
#include "server/v3/latency.h"
#include "server/v3/postpone.h"
#include "server/v3/preload.h"
#include "wire/kv_codec.h"
#include "wire/raft_request.h"
#include "wire/scan.h"

#include <stdlib.h>

/* maximum size of a decoded transaction: about 50,000 nested operations */
#define API_TXN_MEMORY_MAX (8u << 20)

/* ---- Range ---- */

/* A Range response that is too large to build in one piece. It is encoded as the client reads
 * it. */
struct lazy_range {
    struct rpc_source source;
    struct range_cursor cursor;
    struct api *api;
    struct kv_range range;
    struct buf header;
    struct user_share_charge charged;
};

static struct lazy_range *lazy_of(struct range_cursor *a)
{
    return CONTAINER_OF(a, struct lazy_range, cursor);
}

static enum rc read_range(struct range_cursor *a, struct buf *out, size_t max)
{
    return kv_range_read(&lazy_of(a)->range, out, max);
}

static void unpin_range(struct range_cursor *a)
{
    kv_range_close(&lazy_of(a)->range);
}

static void range_ready(struct range_cursor *a)
{
    rpc_source_resume(&lazy_of(a)->source);
}

/* Stop counting this response against API_LAZY_RANGES_MAX and the memory budget. Safe to call
 * twice. */
static void vacate(struct lazy_range *l)
{
    if (l->charged.bytes == 0)
        return;
    kv_range_close(&l->range);
    buf_fini(&l->header);
    api_release_range_slot(l->api, &l->charged);
}

/* Abort the stream: part of the message has already been sent, so a normal error response is
 * impossible. Release the range's resources now, because the rpc_source may be freed only later. */
static void range_lost(struct range_cursor *a, const char *explain)
{
    struct lazy_range *l = lazy_of(a);
    (void)explain;
    vacate(l);
    rpc_source_break(&l->source);
}

static enum rc pull_range(struct rpc_source *source, struct buf *out, size_t max)
{
    struct lazy_range *l = CONTAINER_OF(source, struct lazy_range, source);
    size_t n = l->header.n;
    buf_append_slice(out, buf_slice(&l->header));
    buf_fini(&l->header);
    return range_cursor_read(&l->cursor, out, max > n ? max - n : 1);
}

static void release_range(struct rpc_source *source)
{
    struct lazy_range *l = CONTAINER_OF(source, struct lazy_range, source);
    range_cursor_end(&l->cursor);
    vacate(l);
    free(l);
}

static void range_taken(struct rpc_source *source)
{
    range_cursor_moved(&CONTAINER_OF(source, struct lazy_range, source)->cursor);
}

bool api_acquire_range_slot(struct api *a, struct rpc_call *call, struct user_share_charge *c,
                            size_t bytes)
{
    const struct http_budget *budget = a->opt.budget;
    /* Check the user's memory limit. Besides `bytes`, the first part of the response needs
     * API_WHOLE_BYTES_MAX. */
    if (!user_share_admit_bytes(a, call, bytes + API_WHOLE_BYTES_MAX))
        return false;
    if (a->lazy_ranges >= API_LAZY_RANGES_MAX)
        range_cursors_make_room(&a->cursors);
    if (a->lazy_ranges >= API_LAZY_RANGES_MAX ||
        (budget && budget->used + bytes > http_budget_large_max(budget))) {
        rpc_fail_etcd(call, ETCD_REQUEST_TOO_MANY_REQUESTS,
                      "too many large responses are being sent at once; set a limit on the range, "
                      "or try again");
        return false;
    }
    a->lazy_ranges++;
    user_share_hold(a, call, c, bytes);
    return true;
}

void api_release_range_slot(struct api *a, struct user_share_charge *c)
{
    user_share_release(a, c);
    a->lazy_ranges--;
}

static void reply_lazily(struct api *a, struct rpc_call *call, struct kv_range *range,
                         const struct pb_response_header *header)
{
    static const struct rpc_source_ops ops = {pull_range, release_range, range_taken};
    static const struct range_cursor_ops cursor_ops = {
        .read = read_range, .unpin = unpin_range, .ready = range_ready, .lost = range_lost};
    size_t bytes = sizeof(struct lazy_range) + kv_range_held(range);
    struct user_share_charge charged;
    if (!api_acquire_range_slot(a, call, &charged, bytes)) {
        kv_range_close(range);
        return;
    }
    struct lazy_range *l = mem_zalloc(sizeof(*l));
    l->source.ops = &ops;
    l->api = a;
    l->range = *range;
    l->charged = charged;
    codec_header(header, &l->header);
    kv_range_pin(&l->range);
    range_cursor_begin(&l->cursor, &a->cursors, &cursor_ops, l->range.at);
    l->range.load = &l->cursor.load;
    rpc_reply_source(call, &l->source, l->header.n + l->range.body_len);
}

/* Answer a Range call. If values must first be loaded from disk, record them in `load` and return
 * RC_AGAIN without answering. If `load` is NULL, read them synchronously instead. Return RC_INVALID
 * if the call was refused. */
static enum rc answer_range(struct api *a, struct rpc_call *call,
                            const struct pb_range_request *request, struct kv_load *load)
{
    struct kv_range range;
    /* For these requests, kv_range_open already reads the values to sort or size the response, so
     * load them first. */
    if (load && (request->sort_target == PB_SORT_TARGET_VALUE || request->keys_only)) {
        kv_load_check_range(state_kv(a->state), load, request);
        if (kv_load_is_needed(load))
            return RC_AGAIN;
    }
    enum etcd_error e = kv_range_open(state_kv(a->state), request, &range);
    if (e != ETCD_OK) {
        rpc_fail_etcd(call, e, NULL);
        return RC_INVALID;
    }
    struct pb_response_header header = api_header(a);
    header.revision = range.revision;
    if (range.body_len > API_WHOLE_BYTES_MAX) {
        env_count(a->opt.env, mvcc_ranges, 1);
        reply_lazily(a, call, &range, &header);
        return RC_OK;
    }
    struct buf body = {0};
    buf_reserve(&body, RPC_FRAME_LEN + codec_header_len(&header) + range.body_len);
    rpc_body_begin(&body);
    codec_header(&header, &body);
    range.load = load;
    enum rc rc = kv_range_read(&range, &body, range.body_len);
    kv_range_close(&range);
    env_count(a->opt.env, mvcc_ranges, rc != RC_AGAIN);
    if (rc == RC_END) {
        rpc_reply(call, &body);
        return RC_OK;
    }
    buf_fini(&body);
    if (rc == RC_AGAIN)
        return rc;
    rpc_fail_etcd(call, ETCD_CORRUPT, "the stored data of a key in the range is damaged");
    return RC_INVALID;
}

static void try_range(struct api *a, struct rpc_call *call, void *request, struct kv_load *load)
{
    const struct pb_range_request *r = request;
    uint64_t begun_ns = call->in.begun_ns; /* copied, because answering frees the call */
    if (!access_allows(a, call, AUTH_READ, r->key, r->range_end)) {
        latency_read(a, &wire_methods[METHOD_RANGE], begun_ns, false);
        return;
    }
    uint64_t reading_ns = env_now_ns(a->opt.env);
    enum rc rc = answer_range(a, call, r, load);
    if (rc != RC_AGAIN)
        latency_range(a, begun_ns, reading_ns, rc == RC_OK);
}

static void range_now(struct api *a, struct rpc_call *call, void *request)
{
    if (deferred_slows_range(a->state, request))
        postpone_call(a, call, range_now, request);
    else
        preload_run(a, call, try_range, request);
}

void serve_range(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_range_request *r = arena_alloc(&call->arena, sizeof(*r));
    enum rc rc = codec_range_request_parse(message, r);
    if (rc != RC_OK) {
        api_bad_message(call, rc);
        return;
    }
    enum etcd_error e = check_range(r);
    if (e != ETCD_OK)
        rpc_fail_etcd(call, e, NULL);
    else if (user_share_admit_range(a, call, r))
        api_read(a, call, r->serializable, range_now, r);
}

/* ---- Writes ---- */

/* Estimate how many extra bytes the puts with ignore_value will write; `puts` is their number. Such
 * a put stores the key's old value again, although that value is not part of the request.
 *
 * Return 0 if the user has no write limits. If it has, assume the largest possible values, because
 * other writes may change the values before this one is applied. */
static size_t kept_cost(struct api *a, struct rpc_call *call, size_t puts)
{
    struct auth_who who;
    if (puts == 0 || access_caller(a, call, &who) != ETCD_OK)
        return 0;
    struct user_limits l = limits_of(a->state, who.user);
    uint64_t most = (uint64_t)puts * a->opt.request_bytes_max;
    if (!limits_bound_writes(&l))
        return 0;
    uint64_t stored = l.max[PB_LIMIT_KIND_BYTES];
    /* The old values cannot be larger than all of the user's data. That data can exceed the user's
     * limit, if it was written before the limit was set or by another user. */
    if (stored < most) {
        uint64_t used = limits_usage(a->state, who.user).bytes;
        stored = used > stored ? used : stored;
    }
    return (size_t)(most < stored ? most : stored);
}

/* A write that reads stored values when it is applied. The values are loaded before the write is
 * proposed, because applying an entry cannot wait for the disk without delaying all later ones. */
struct reading_write {
    enum raft_request_field field;
    struct slice message;
    struct pb_request_op op; /* the decoded message */
};

static void propose_write(struct api *a, struct rpc_call *call, const struct reading_write *w)
{
    struct kv *kv = state_kv(a->state);
    size_t bytes = 0;
    uint64_t deletes = 0;
    if (w->field == RAFT_REQUEST_PUT) {
        bytes = put_cost(w->op.request_put) + kept_cost(a, call, w->op.request_put->ignore_value);
    } else if (w->field == RAFT_REQUEST_TXN) {
        bytes =
            txn_cost(w->op.request_txn) + kept_cost(a, call, txn_kept_values(w->op.request_txn));
        deletes = work_deletions(kv, w->op.request_txn);
    } else {
        deletes = work_deletions_of(kv, w->op.request_delete_range);
    }
    api_propose_deletes(a, call, w->field, w->message, bytes, deletes);
}

static void try_write(struct api *a, struct rpc_call *call, void *request, struct kv_load *load)
{
    const struct reading_write *w = request;
    struct auth_who who;
    struct auth_denial why = {0};
    if (load)
        preload_check_op(state_kv(a->state), load, &w->op);
    if (load && kv_load_is_needed(load)) {
        if (access_caller(a, call, &who) == ETCD_OK &&
            auth_authorize(a->state, &who, w->field, w->message, &why) == ETCD_OK)
            return;
        /* Do not load values for a caller without permission. The request is authorized again when
         * its log entry is applied. */
        kv_load_cancel(load);
    }
    propose_write(a, call, w);
}

static void load_and_propose(struct api *a, struct rpc_call *call, enum raft_request_field field,
                             struct slice message, struct pb_request_op op)
{
    struct reading_write *w = arena_alloc(&call->arena, sizeof(*w));
    *w = (struct reading_write){field, message, op};
    if (user_share_admit_op(a, call, op))
        preload_run(a, call, try_write, w);
}

/*~ 3. A put: decode it, check what does not depend on earlier log entries, and propose it. The
 * client's own message goes into the log; the decoded one is only for the checks. */
void serve_put(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_put_request r;
    enum rc rc = codec_put_request_parse(message, &r);
    if (rc != RC_OK) {
        api_bad_message(call, rc);
        return;
    }
    enum etcd_error e = check_put(&r);
    if (e != ETCD_OK) {
        rpc_fail_etcd(call, e, NULL);
    } else if (preload_put_reads(&r)) {
        struct pb_put_request *kept = arena_alloc(&call->arena, sizeof(*kept));
        *kept = r;
        load_and_propose(arg, call, RAFT_REQUEST_PUT, message,
                         (struct pb_request_op){.request_case = PB_OP_PUT, .request_put = kept});
    } else {
        api_propose(arg, call, RAFT_REQUEST_PUT, message, put_cost(&r));
    }
}

void serve_delete_range(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_delete_range_request *r = arena_alloc(&call->arena, sizeof(*r));
    if (!api_decode(call, &wire_delete_range_request, message, r))
        return;
    enum etcd_error e = check_delete(r);
    if (e != ETCD_OK)
        rpc_fail_etcd(call, e, NULL);
    else
        load_and_propose(
            a, call, RAFT_REQUEST_DELETE_RANGE, message,
            (struct pb_request_op){.request_case = PB_OP_DELETE_RANGE, .request_delete_range = r});
}

static void try_read_txn(struct api *a, struct rpc_call *call, void *request, struct kv_load *load)
{
    uint64_t begun_ns = call->in.begun_ns;
    if (!access_allows_txn(a, call, request)) {
        latency_read(a, &wire_methods[METHOD_TXN], begun_ns, false);
        return;
    }
    if (load)
        preload_check_txn(state_kv(a->state), load, request);
    if (load && kv_load_is_needed(load))
        return;
    struct state_reply reply = {.raft_term = consensus_term(a->consensus),
                                .room = api_call_room(a, call),
                                .skip_body = rpc_gone(call)};
    rpc_body_begin(&reply.body);
    state_read_txn(a->state, request, &reply);
    latency_read(a, &wire_methods[METHOD_TXN], begun_ns, reply.error == ETCD_OK);
    if (reply.error == ETCD_OK && !reply.too_large)
        rpc_reply(call, &reply.body);
    else
        api_refuse_reply(a, call, &reply);
}

static void read_txn_now(struct api *a, struct rpc_call *call, void *request)
{
    if (deferred_slows_txn(a->state, request))
        postpone_call(a, call, read_txn_now, request);
    else
        preload_run(a, call, try_read_txn, request);
}

/* Return the length of a transaction's longest list: its comparisons, or the operations of one
 * branch. */
static size_t txn_width(struct slice txn)
{
    size_t counts[3] = {0};
    struct scan_field f;
    while (scan_next(&txn, &f) == RC_OK)
        if (f.tag >= SCAN_TAG(1, SCAN_BYTES) && f.tag <= SCAN_TAG(3, SCAN_BYTES) &&
            (f.tag & 7) == SCAN_BYTES)
            counts[(f.tag >> 3) - 1]++;
    size_t most = counts[0] > counts[1] ? counts[0] : counts[1];
    return most > counts[2] ? most : counts[2];
}

/* Decode a transaction with limits. Count the operations first, because a 1.5 MB request can hold
 * 700,000 of them. A request that passes here is also guaranteed to decode when its entry is
 * applied. */
static bool decode_txn(struct api *a, struct rpc_call *call, struct slice message,
                       struct pb_txn_request *out)
{
    size_t most = wire_memory_max(message.n);
    const struct wire_limits limits = {WIRE_DEPTH_MAX,
                                       most < API_TXN_MEMORY_MAX ? most : API_TXN_MEMORY_MAX};
    if (txn_width(message) > a->opt.txn_ops_max) {
        rpc_fail_etcd(call, ETCD_TOO_MANY_OPS, NULL);
        return false;
    }
    enum rc rc = wire_decode_limited(&wire_txn_request, message, &limits, &call->arena, out);
    if (rc != RC_OK)
        api_bad_message(call, rc);
    return rc == RC_OK;
}

void serve_txn(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_txn_request *r = arena_alloc(&call->arena, sizeof(*r));
    if (!decode_txn(a, call, message, r))
        return;
    enum etcd_error e = check_txn(r, a->opt.txn_ops_max);
    const struct pb_request_op op = {.request_case = PB_OP_TXN, .request_txn = r};
    if (e != ETCD_OK) {
        rpc_fail_etcd(call, e, NULL);
    } else if (!work_is_within_limit(state_kv(a->state), r)) {
        /* Check the caller's permission before sending the "too many keys" error, because that
         * error reveals something about the number of stored keys. */
        if (access_allows_txn(a, call, r))
            rpc_fail_etcd(call, ETCD_REQUEST_TOO_MANY_REQUESTS,
                          "the transaction would scan too many keys because its ranges overlap; "
                          "split the transaction, or set a limit on its ranges");
    } else if (!txn_is_read_only(r)) {
        load_and_propose(a, call, RAFT_REQUEST_TXN, message, op);
    } else if (user_share_admit_op(a, call, op)) {
        api_read(a, call, txn_is_serializable(r), read_txn_now, r);
    }
}

void serve_compact(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_compaction_request r;
    if (api_decode(call, &wire_compaction_request, message, &r))
        api_propose(arg, call, RAFT_REQUEST_COMPACTION, message, 0);
}
