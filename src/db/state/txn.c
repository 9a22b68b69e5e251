/* Applies puts, deletes, transactions and compactions, and evaluates read-only transactions.
 *
 * A transaction has three steps. First, all comparisons, including nested ones, are evaluated on
 * the state before the transaction. Second, every operation of the chosen branches is validated.
 * Third, all operations are executed, which can no longer fail. A transaction is therefore atomic
 * (see etcd's server/etcdserver/txn/txn.go). Reads that only fill the response are skipped if no
 * client is waiting for it, or if the response has reached its size limit. */
#include "core/base/must.h"
#include "core/base/wr.h"
#include "core/env/metrics.h"
#include "db/state/check.h"
#include "db/state/inner.h"
#include "db/state/plan.h"
#include "wire/kv_codec.h"

/* ---- Comparisons ---- */

struct comparing {
    const struct pb_compare *c;
    bool any;
    bool holds;
    enum rc rc;
};

static int compare_i64(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

/* If the request sets the wrong operand for its target, for example `version` for target MOD, the
 * missing operand is zero. An unknown target compares as equal. */
static int compare_pair(const struct pb_compare *c, const struct pb_key_value *pair)
{
    switch (c->target) {
    case PB_COMPARE_TARGET_VERSION:
        return compare_i64(pair->version, c->version);
    case PB_COMPARE_TARGET_CREATE:
        return compare_i64(pair->create_revision, c->create_revision);
    case PB_COMPARE_TARGET_MOD:
        return compare_i64(pair->mod_revision, c->mod_revision);
    case PB_COMPARE_TARGET_VALUE:
        return slice_cmp(pair->value, c->value);
    case PB_COMPARE_TARGET_LEASE:
        return compare_i64(pair->lease, c->lease);
    default:
        return 0;
    }
}

static bool result_holds(int32_t result, int cmp)
{
    switch (result) {
    case PB_COMPARE_RESULT_EQUAL:
        return cmp == 0;
    case PB_COMPARE_RESULT_GREATER:
        return cmp > 0;
    case PB_COMPARE_RESULT_LESS:
        return cmp < 0;
    case PB_COMPARE_RESULT_NOT_EQUAL:
        return cmp != 0;
    default:
        return true;
    }
}

static bool compare_one(void *arg, const struct index_hit *hit, struct slice encoded)
{
    struct comparing *now = arg;
    struct pb_key_value pair;
    (void)hit;
    now->any = true;
    now->rc = codec_key_value_parse(encoded, &pair);
    now->holds = now->rc == RC_OK && result_holds(now->c->result, compare_pair(now->c, &pair));
    return now->holds;
}

static bool compare_indexed(void *arg, const struct index_hit *hit)
{
    struct comparing *now = arg;
    const struct pb_key_value pair = {.create_revision = hit->create.main,
                                      .mod_revision = hit->mod.main,
                                      .version = hit->version};
    now->any = true;
    now->holds = result_holds(now->c->result, compare_pair(now->c, &pair));
    return now->holds;
}

/* Evaluate one comparison. An unreadable value is an error, not a failed comparison, because a
 * member with an intact copy could take the other branch. */
static enum rc compare_holds(struct state *s, const struct pb_compare *c, bool *holds)
{
    struct comparing now = {.c = c, .holds = true};
    enum rc rc = RC_OK;
    if (c->target == PB_COMPARE_TARGET_VALUE || c->target == PB_COMPARE_TARGET_LEASE)
        rc = kv_each(s->kv, c->key, c->range_end, compare_one, &now);
    else /* the index has the version and revisions, so no value is read from disk */
        kv_each_key(s->kv, c->key, c->range_end, compare_indexed, &now);
    if (rc == RC_OK)
        rc = now.rc == RC_OK ? RC_OK : RC_CORRUPT;
    if (rc != RC_OK)
        return rc;
    /* If no key matches, a value comparison fails, and all other targets compare against zero. */
    struct pb_key_value none = {0};
    if (!now.any)
        now.holds =
            c->target != PB_COMPARE_TARGET_VALUE && result_holds(c->result, compare_pair(c, &none));
    *holds = now.holds;
    return RC_OK;
}

/* ---- Choosing the branches ---- */

enum rc txn_decide(struct state *s, const struct pb_txn_request *r, struct path *p)
{
    bool success = true;
    enum rc rc = RC_OK;
    for (size_t i = 0; i < r->compare_n && success && rc == RC_OK; i++)
        rc = compare_holds(s, &r->compare[i], &success);
    buf_append_u8(&p->taken, success);
    struct branch b = branch_of(r, success);
    for (size_t i = 0; i < b.n && rc == RC_OK; i++)
        if (b.ops[i].request_case == PB_OP_TXN)
            rc = txn_decide(s, b.ops[i].request_txn, p);
    return rc;
}

/* ---- Validation ---- */

/* A put with ignore_value or ignore_lease needs an existing key, so track what the transaction's
 * earlier operations delete. Only open-ended deletes (range_end "\0") matter: db/state/check.h
 * already rejects a put of a key that any other delete covers. */
struct validating {
    struct state *s;
    struct path *path;
    bool cut; /* all keys at or after `from` are deleted */
    struct slice from;
};

static void note_delete(struct validating *j, const struct pb_delete_range_request *r)
{
    if (!kv_range_is_open(r->range_end) || (j->cut && slice_cmp(j->from, r->key) <= 0))
        return;
    j->cut = true;
    j->from = r->key;
}

static bool will_exist(const struct validating *j, struct slice key)
{
    return !(j->cut && slice_cmp(j->from, key) <= 0) && kv_exists(j->s->kv, key);
}

static enum etcd_error validate_put(const struct validating *j, const struct pb_put_request *r)
{
    if (r->lease != 0 && !leases_find(&j->s->leases, r->lease))
        return ETCD_LEASE_NOT_FOUND;
    if ((r->ignore_value || r->ignore_lease) && !will_exist(j, r->key))
        return ETCD_KEY_NOT_FOUND;
    return ETCD_OK;
}

static enum etcd_error validate_range(const struct validating *j, const struct pb_range_request *r)
{
    if (r->revision == 0)
        return ETCD_OK;
    if (r->revision > kv_revision(j->s->kv))
        return ETCD_FUTURE_REV;
    return r->revision < kv_compacted(j->s->kv) ? ETCD_COMPACTED : ETCD_OK;
}

static enum etcd_error validate_txn(struct validating *j, const struct pb_txn_request *r)
{
    bool success;
    struct branch b = next_branch(j->path, r, &success);
    enum etcd_error e = ETCD_OK;
    for (size_t i = 0; i < b.n && e == ETCD_OK; i++) {
        const struct pb_request_op *op = &b.ops[i];
        if (op->request_case == PB_OP_RANGE) {
            e = validate_range(j, op->request_range);
        } else if (op->request_case == PB_OP_PUT) {
            e = validate_put(j, op->request_put);
        } else if (op->request_case == PB_OP_TXN) {
            e = validate_txn(j, op->request_txn);
        } else if (op->request_case == PB_OP_DELETE_RANGE) {
            note_delete(j, op->request_delete_range);
        }
    }
    return e;
}

/* ---- Execution ----
 *
 * Responses are encoded while the operations run. A nested message is first written to its own
 * buffer, because its length must precede it. */

struct carrying {
    struct state *s;
    struct path *path;
    bool with_body; /* a client is waiting for the response */
    bool cut;       /* the response has exceeded its size limit */
    size_t room;    /* bytes of key-value pairs that still fit into the response */
    uint64_t rewritten;
    size_t deletes; /* number of deletes that have been executed */
};

/* Reserve n more bytes in the response. If they do not fit, mark the response as too large and
 * return false. */
static bool take_room(struct carrying *c, size_t n)
{
    if (c->cut || n > c->room) {
        c->cut = true;
        return false;
    }
    c->room -= n;
    return true;
}

/* Append the header of a response within a transaction, which contains only the revision. */
static void append_revision(struct buf *out, int64_t revision)
{
    struct pb_response_header h = {.revision = revision};
    codec_header(&h, out);
}

static enum rc do_put(struct carrying *c, const struct pb_put_request *r,
                      const struct pb_response_header *header, struct buf *out)
{
    struct state *s = c->s;
    struct slice before = {0};
    struct pb_key_value old = {0};
    struct buf kept = {0};
    bool show = r->prev_kv && c->with_body;
    bool want = show || r->ignore_value || r->ignore_lease;
    enum rc rc = want ? kv_get(s->kv, r->key, &before) : RC_NOT_FOUND;
    bool had = rc == RC_OK;
    if (had) { /* copy the old pair, because kv_put may move its bytes */
        buf_append_slice(&kept, before);
        rc = codec_key_value_parse(buf_slice(&kept), &old);
    }
    kv_put(s->kv, r->key, r->ignore_value ? old.value : r->value,
           r->ignore_lease ? old.lease : r->lease);
    changes_put(s, r->key, r->ignore_value ? old.value.n : r->value.n,
                r->ignore_lease ? old.lease : r->lease);
    c->rewritten += r->ignore_value ? old.value.n : 0;
    env_count(s->env, mvcc_puts, 1);
    env_count(s->env, put_bytes, r->key.n + r->value.n);
    struct pb_response_header h = *header;
    h.revision = kv_revision(s->kv);
    codec_header(&h, out);
    if (show && had && take_room(c, kept.n))
        append_message(out, 2, buf_slice(&kept));
    buf_fini(&kept);
    return rc == RC_NOT_FOUND ? RC_OK : rc;
}

struct finding {
    struct carrying *c;
    struct buf pairs;
};

static bool add_previous(void *arg, const struct index_hit *hit, struct slice encoded)
{
    struct finding *p = arg;
    if (!take_room(p->c, hit->size))
        return false;
    append_message(&p->pairs, 3, encoded);
    return true;
}

/* Collect the pairs that this delete must return as prev_kv. For a large delete that was prepared
 * in advance (db/state/plan.h), they have already been read. */
static enum rc find_previous(struct carrying *c, const struct pb_delete_range_request *r,
                             struct buf *pairs)
{
    struct previous *planned = &c->s->previous;
    struct previous_pairs *read = c->deletes < planned->n ? &planned->of[c->deletes] : NULL;
    struct finding f = {.c = c};
    if (!r->prev_kv || !c->with_body || c->cut)
        return RC_OK;
    if (!read || !read->wanted) {
        enum rc rc = kv_each(c->s->kv, r->key, r->range_end, add_previous, &f);
        *pairs = f.pairs;
        return rc;
    }
    if (take_room(c, read->pairs.n)) {
        *pairs = read->pairs;
        read->pairs = (struct buf){0};
    }
    return read->rc;
}

/* Append `more` to `out`, and free `more`. If `more` is the longer one, its buffer is reused, so
 * that a response of many megabytes needs no second allocation. */
static void join(struct buf *out, struct buf *more)
{
    size_t n = out->n;
    if (more->n <= n) {
        buf_append_slice(out, buf_slice(more));
        buf_fini(more);
        return;
    }
    buf_extend(more, n);
    memmove(more->p + n, more->p, more->n - n);
    if (n > 0)
        memcpy(more->p, out->p, n);
    buf_fini(out);
    *out = *more;
    *more = (struct buf){0};
}

static enum rc do_delete(struct carrying *c, const struct pb_delete_range_request *r,
                         const struct pb_response_header *header, struct buf *out)
{
    struct state *s = c->s;
    struct buf pairs = {0};
    enum rc rc = find_previous(c, r, &pairs);
    int64_t deleted = kv_delete(s->kv, r->key, r->range_end);
    c->deletes++;
    changes_delete(s, r, deleted);
    env_count(s->env, mvcc_deletes, 1);
    struct pb_response_header h = *header;
    h.revision = kv_revision(s->kv);
    codec_header(&h, out);
    if (deleted) {
        buf_append_varint(out, 2 << 3);
        buf_append_varint(out, (uint64_t)deleted);
    }
    join(out, &pairs);
    return rc;
}

static enum rc do_range(struct carrying *c, const struct pb_range_request *r, struct buf *out)
{
    struct kv_range range;
    enum rc rc = RC_END;
    if (!c->with_body || c->cut)
        return RC_OK;
    /* The request was already validated, so only the database can have failed. */
    if (kv_range_open(c->s->kv, r, &range) != ETCD_OK)
        return RC_CORRUPT;
    env_count(c->s->env, mvcc_ranges, 1);
    append_revision(out, range.revision);
    if (take_room(c, range.body_len))
        rc = kv_range_read(&range, out, range.body_len);
    kv_range_close(&range);
    return rc == RC_END ? RC_OK : rc;
}

static enum rc do_txn(struct carrying *c, const struct pb_txn_request *r, struct buf *out);

static enum rc do_nested(struct carrying *c, const struct pb_txn_request *r, struct buf *out)
{
    static const struct pb_response_header empty = {0};
    codec_header(&empty, out); /* as in etcd, a nested transaction's header is empty */
    enum rc rc = do_txn(c, r, out);
    /* Each enclosing transaction copies this response again. To bound that work, count every large
     * copy against the response's size limit. A response then cannot be both deeply nested and
     * large. */
    if (out->n > STATE_COPY_FREE && !take_room(c, out->n))
        buf_clear(out);
    return rc;
}

static enum rc do_op(struct carrying *c, const struct pb_request_op *op, struct buf *out)
{
    static const struct pb_response_header empty = {0};
    switch (op->request_case) {
    case PB_OP_RANGE:
        return do_range(c, op->request_range, out);
    case PB_OP_PUT:
        return do_put(c, op->request_put, &empty, out);
    case PB_OP_DELETE_RANGE:
        return do_delete(c, op->request_delete_range, &empty, out);
    default:
        return do_nested(c, op->request_txn, out);
    }
}

/* Execute the chosen branch, and append the fields of its TxnResponse other than the header. */
static enum rc do_txn(struct carrying *c, const struct pb_txn_request *r, struct buf *out)
{
    bool success;
    struct branch b = next_branch(c->path, r, &success);
    struct buf inner = {0};
    enum rc rc = RC_OK;
    if (success) {
        buf_append_varint(out, 2 << 3);
        buf_append_varint(out, 1);
    }
    for (size_t i = 0; i < b.n; i++) { /* execute every operation, even after a read error */
        buf_clear(&inner);
        enum rc one = do_op(c, &b.ops[i], &inner);
        rc = rc == RC_OK ? one : rc;
        append_head(out, 3, 1 + varint_len(inner.n) + inner.n); /* the enclosing ResponseOp */
        append_head(out, b.ops[i].request_case, inner.n);
        if (inner.n > STATE_COPY_FREE)
            join(out, &inner);
        else
            buf_append_slice(out, buf_slice(&inner));
    }
    buf_fini(&inner);
    return rc;
}

static struct carrying carrying_of(struct state *s, struct path *path,
                                   const struct state_reply *reply)
{
    return (struct carrying){.s = s,
                             .path = path,
                             .with_body = !reply->skip_body,
                             .room = reply->room ? reply->room : STATE_REPLY_BYTES_MAX};
}

/* Copy the outcome of a write to the reply. An error in rc means that the database does not match
 * the index, so this member would diverge from the others. The state machine then stops, and its
 * changes in memory are never written to the database. */
static void finish_write(const struct carrying *c, enum rc rc, struct state_reply *reply)
{
    reply->too_large = c->cut;
    reply->rewritten = c->rewritten;
    if (rc == RC_OK)
        return;
    reply->error = ETCD_CORRUPT;
    c->s->flush.broken = true;
    c->s->opt.on_storage(c->s->opt.arg, rc);
}

/* Choose the branches and validate their operations. Returns true if they may be executed. */
static bool begin_txn(struct carrying *c, const struct pb_txn_request *r, struct state_reply *reply,
                      enum rc *rc)
{
    struct validating j = {.s = c->s, .path = c->path};
    *rc = txn_decide(c->s, r, c->path);
    if (*rc == RC_OK)
        reply->error = validate_txn(&j, r);
    return *rc == RC_OK && reply->error == ETCD_OK;
}

/* Execute the transaction. The response header is encoded afterwards, when the new revision is
 * known. */
static enum rc carry_out(struct carrying *c, const struct pb_txn_request *r,
                         struct state_reply *reply)
{
    struct buf responses = {0};
    env_count(c->s->env, mvcc_txns, 1);
    c->path->at = 0;
    enum rc rc = do_txn(c, r, &responses);
    struct pb_response_header h = state_header(c->s, reply->raft_term);
    codec_header(&h, &reply->body);
    if (responses.n > STATE_COPY_FREE)
        join(&reply->body, &responses);
    buf_append_slice(&reply->body, buf_slice(&responses));
    buf_fini(&responses);
    return rc;
}

void apply_txn(struct state *s, const struct pb_txn_request *r, struct state_reply *reply)
{
    enum rc rc;
    struct path path = {0};
    struct carrying c = carrying_of(s, &path, reply);
    bool goes = begin_txn(&c, r, reply, &rc);
    if (!goes || !account_admit_txn(s, r, &path, reply)) {
        finish_write(&c, rc, reply);
    } else if (!plan_txn(s, &path, r, c.with_body)) {
        kv_begin(s->kv);
        finish_write(&c, carry_out(&c, r, reply), reply);
        kv_end(s->kv);
    }
    buf_fini(&path.taken);
}

void state_read_txn(struct state *s, const struct pb_txn_request *r, struct state_reply *reply)
{
    must(txn_is_read_only(r));
    struct path path = {0};
    struct carrying c = carrying_of(s, &path, reply);
    enum rc rc;
    if (begin_txn(&c, r, reply, &rc))
        rc = carry_out(&c, r, reply);
    if (rc != RC_OK)
        reply->error = ETCD_CORRUPT;
    reply->too_large = c.cut;
    buf_fini(&path.taken);
}

/*~ 8. The put takes effect. It is validated again, because earlier entries may have removed its
 * lease or its key, and is then executed. do_put also encodes the response. */
void apply_put(struct state *s, const struct pb_put_request *r, struct state_reply *reply)
{
    struct validating j = {.s = s};
    reply->error = validate_put(&j, r);
    if (reply->error != ETCD_OK || !account_admit_put(s, r, reply))
        return;
    struct pb_response_header h = state_header(s, reply->raft_term);
    struct carrying c = carrying_of(s, NULL, reply);
    kv_begin(s->kv);
    finish_write(&c, do_put(&c, r, &h, &reply->body), reply);
    kv_end(s->kv);
}

void apply_delete(struct state *s, const struct pb_delete_range_request *r,
                  struct state_reply *reply)
{
    if (plan_delete(s, r, !reply->skip_body))
        return;
    struct pb_response_header h = state_header(s, reply->raft_term);
    struct carrying c = carrying_of(s, NULL, reply);
    kv_begin(s->kv);
    finish_write(&c, do_delete(&c, r, &h, &reply->body), reply);
    kv_end(s->kv);
}

void apply_compaction(struct state *s, const struct pb_compaction_request *r,
                      struct state_reply *reply)
{
    reply->error = kv_compact(s->kv, r->revision);
    if (reply->error != ETCD_OK)
        return;
    if (s->env->metrics)
        s->env->metrics->compacted_last = s->env->clock->wall_ns(s->env->clock) / NS_PER_S;
    struct pb_response_header h = state_header(s, reply->raft_term);
    codec_header(&h, &reply->body);
    if (r->physical)
        reply->sweep = r->revision;
}
