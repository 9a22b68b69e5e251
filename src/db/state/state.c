#include "db/state/state.h"

#include "core/base/crc32c.h"
#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/state/auth_inner.h"
#include "db/state/check.h"
#include "db/state/entry.h"
#include "db/state/meta.h"
#include "db/v2store/store.h"
#include "wire/kv_codec.h"
#include "wire/raft_request.h"

#include <stdlib.h>

struct state *state_new(const struct state_options *opt)
{
    struct state *s = mem_zalloc(sizeof(*s));
    s->opt = *opt;
    s->env = opt->env;
    s->kv = kv_new(opt->env, opt->storage);
    s->auth = auth_new(&s->pending, tokens_new(s));
    s->quota = opt->quota_bytes;
    lease_init(s);
    limits_init(s);
    s->v2 = v2_store_new(opt->env->rng);
    flush_init(s);
    /* Verification reads all values anyway, so an index checkpoint would not speed up the start. */
    if (opt->verify)
        s->opt.checkpoints.path = NULL;
    s->checkpointer = checkpointer_new(s, &s->opt.checkpoints);
    return s;
}

void state_free(struct state *s)
{
    if (!s)
        return;
    checkpointer_free(s->checkpointer);
    flush_fini(s);
    limits_fini(s);
    auth_free(s->auth);
    lease_fini(s);
    kv_free(s->kv);
    v2_store_free(s->v2);
    alarms_fini(s);
    members_fini(s);
    pending_fini(&s->pending);
    plan_fini(s);
    arena_fini(&s->arena);
    free(s);
}

enum rc state_restore(struct state *s, struct state_restored *out, struct err *err)
{
    struct meta meta = {0};
    struct storage_stats stats;
    struct slice mark;
    enum rc rc = meta_load(s->opt.storage, &meta, err);
    if (rc == RC_OK &&
        storage_get(s->opt.storage, TABLE_META, SLICE_LIT(META_FOLLOWING), &mark) == RC_OK)
        rc = err_set(
            err, RC_INVALID,
            "`moat import --from` was interrupted in this data directory, so leases and perhaps "
            "recent writes are missing; run the import again with an empty data directory");
    if (rc == RC_OK)
        rc = level_restore(s, err);
    if (rc == RC_OK)
        rc = lease_restore(s, err);
    if (rc == RC_OK && !checkpointer_load(s->checkpointer, &meta.marks))
        rc = kv_restore(s->kv, &meta.marks, err);
    if (rc == RC_OK)
        rc = alarms_restore(s, err);
    if (rc == RC_OK)
        rc = members_restore(s, err);
    if (rc == RC_OK)
        rc = downgrade_restore(s, err);
    if (rc == RC_OK)
        rc = state_v2_restore(s, err);
    if (rc == RC_OK)
        rc = auth_restore(s->auth, s->opt.storage, err);
    if (rc == RC_OK)
        rc = tokens_restore(s, err);
    if (rc == RC_OK)
        rc = limits_restore(s, err);
    if (rc != RC_OK)
        return rc;
    s->applied = meta.applied_index;
    s->applied_term = meta.applied_term;
    s->flush.index = s->flush.kept = meta.applied_index;
    s->flush.applied_ns = meta.applied_ns;
    storage_stats(s->opt.storage, &stats);
    s->used_bytes = stats.used_bytes;
    s->room_bytes = stats.room_bytes;
    s->reserve_shift = stats.reserve_shift;
    *out = (struct state_restored){
        .index = meta.applied_index, .term = meta.applied_term, .conf_index = meta.conf_index};
    out->restored = meta.applied_index == 0 && storage_get(s->opt.storage, TABLE_META,
                                                           SLICE_LIT(META_APPLIED), &mark) == RC_OK;
    out->installed =
        storage_get(s->opt.storage, TABLE_META, SLICE_LIT(META_INSTALLED), &mark) == RC_OK;
    /* Clear the "snapshot from the leader" flag with the next database commit. By then the WAL
     * continues from this database. */
    if (out->installed)
        pending_delete(&s->pending, TABLE_META, SLICE_LIT(META_INSTALLED));
    /* If the database is new, restored from a snapshot or received from the leader, write no index
     * checkpoint until an entry has been applied. A checkpoint causes a database commit, and the
     * first commit records that the WAL continues from this database. That is certain only after an
     * entry has been applied. */
    if (out->installed || meta.applied_index == 0)
        checkpointer_wait_for(s->checkpointer, meta.applied_index + 1);
    buf_append_slice(&out->conf, meta.conf);
    return RC_OK;
}

/* Return true if no alarm forbids the entry. Otherwise set reply->error. */
static bool permitted(const struct state *s, uint32_t field, size_t cost, struct state_reply *reply)
{
    reply->error = alarm_refusal(s, field, cost);
    return reply->error == ETCD_OK;
}

/* Apply the remaining kinds of request. An unknown request is ignored, as in etcd, so a newer
 * member must not propose it until all members support it. */
static enum rc apply_other(struct state *s, const struct raft_request *r, struct state_reply *reply)
{
    if (r->field == RAFT_REQUEST_LIMITS_SET)
        return limits_dispatch(s, r, reply);
    if (r->field == RAFT_REQUEST_TOKEN_RENEW)
        tokens_apply_renewal(s, r->body);
    else if (!auth_apply(s, r, reply))
        log_debug(s->env->log, "state.unknown_request", "field", U64(r->field));
    return RC_OK;
}

static void dispatch(struct state *s, const struct raft_request *r, struct state_reply *reply)
{
    union {
        struct pb_put_request put;
        struct pb_delete_range_request delete_range;
        struct pb_txn_request txn;
        struct pb_compaction_request compaction;
        struct pb_alarm_request alarm;
        struct pb_downgrade_info_set_request downgrade;
    } m;
    enum rc rc = RC_OK;
    switch (r->field) {
    case RAFT_REQUEST_PUT:
        rc = codec_put_request_parse(r->body, &m.put);
        if (rc == RC_OK && permitted(s, r->field, put_cost(&m.put), reply))
            apply_put(s, &m.put, reply);
        break;
    case RAFT_REQUEST_DELETE_RANGE:
        rc = wire_decode(&wire_delete_range_request, r->body, &s->arena, &m.delete_range);
        if (rc == RC_OK && permitted(s, r->field, 0, reply))
            apply_delete(s, &m.delete_range, reply);
        break;
    case RAFT_REQUEST_TXN:
        rc = wire_decode(&wire_txn_request, r->body, &s->arena, &m.txn);
        if (rc == RC_OK && permitted(s, r->field, txn_cost(&m.txn), reply))
            apply_txn(s, &m.txn, reply);
        break;
    case RAFT_REQUEST_COMPACTION:
        rc = wire_decode(&wire_compaction_request, r->body, &s->arena, &m.compaction);
        if (rc == RC_OK && permitted(s, r->field, 0, reply))
            apply_compaction(s, &m.compaction, reply);
        break;
    case RAFT_REQUEST_LEASE_GRANT:
    case RAFT_REQUEST_LEASE_REVOKE:
    case RAFT_REQUEST_LEASE_EXPIRE:
    case RAFT_REQUEST_LEASE_REMAINING:
        rc = lease_dispatch(s, r, reply);
        break;
    case RAFT_REQUEST_ALARM:
        rc = wire_decode(&wire_alarm_request, r->body, &s->arena, &m.alarm);
        if (rc == RC_OK)
            apply_alarm(s, &m.alarm, reply);
        break;
    case RAFT_REQUEST_MEMBER_ADD:
    case RAFT_REQUEST_MEMBER_UPDATE:
    case RAFT_REQUEST_MEMBER_REMOVE:
    case RAFT_REQUEST_MEMBER_ALONE:
    case RAFT_REQUEST_MEMBER_BEGIN:
    case RAFT_REQUEST_MEMBER_PROMOTE:
    case RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET:
        rc = member_dispatch(s, r, reply);
        break;
    case RAFT_REQUEST_DOWNGRADE_INFO_SET:
        rc = wire_decode(&wire_downgrade_info_set_request, r->body, &s->arena, &m.downgrade);
        if (rc == RC_OK)
            apply_downgrade(s, &m.downgrade, reply);
        break;
    case RAFT_REQUEST_V2:
        rc = state_v2_dispatch(s, r, reply);
        break;
    case RAFT_REQUEST_LEVEL_RAISE:
        if (s->etcd_version != 0)
            lease_take_over(s);
        rc = level_dispatch(s, r);
        break;
    default:
        rc = apply_other(s, r, reply);
        break;
    }
    must(rc == RC_OK); /* the request was decoded before it was proposed */
    arena_fini(&s->arena);
}

bool state_apply(struct state *s, uint64_t index, uint64_t term, struct slice body,
                 struct state_reply *reply)
{
    if (s->flush.broken && kv_is_planned(s->kv)) {
        /* The database failed while an entry was being applied. The member is about to stop, so
         * apply nothing more. */
        if (reply)
            reply->error = ETCD_CORRUPT;
        return true;
    }
    must(index == s->applied + 1);
    if (deferred_holds_entry(s, body) || !plan_resume(s))
        return false;
    uint64_t term_before = s->applied_term;
    s->applied = index;
    s->applied_term = term;
    if (body.n > 0) {
        struct state_reply unused = {.raft_term = term, .skip_body = true};
        struct state_reply *answer = reply ? reply : &unused;
        struct raft_request r;
        enum rc rc = raft_request_parse(body, &r);
        must(rc == RC_OK);
        const struct auth_who who = {r.username, r.auth_revision};
        s->author = r.username;
        answer->error = entry_level(r.field) > state_level(s)
                            ? ETCD_NOT_CAPABLE
                            : alarm_refusal(s, r.field, 0); /* check alarms before permissions */
        if (answer->error == ETCD_OK)
            answer->error = auth_authorize(s, &who, r.field, r.body, &answer->denial);
        if (answer->error == ETCD_OK) {
            changes_begin_entry(s, &r);
            dispatch(s, &r, answer);
            changes_end_entry(s, &r, answer->error);
        }
        buf_fini(&unused.body);
    }
    /* If the entry must wait, for example while a large delete is prepared, it has changed nothing
     * yet. It will be applied again later. */
    if (kv_is_planned(s->kv) || s->v2_waits) {
        s->applied = index - 1;
        s->applied_term = term_before;
        return false;
    }
    if (s->previous.n > 0)
        plan_fini(s);
    flush_note(s);
    return true;
}

bool state_is_applying(const struct state *s)
{
    return kv_is_planned(s->kv) || s->deferred.entry_waits;
}

void state_read_auth(struct state *s, uint32_t field, struct slice request,
                     struct state_reply *reply)
{
    const struct raft_request r = {.field = field, .body = request};
    /* Use a separate arena, because a listener may call this function while an entry that uses
     * s->arena is being applied. */
    struct arena applying = s->arena;
    s->arena = (struct arena){0};
    bool known = auth_apply(s, &r, reply);
    must(known);
    arena_fini(&s->arena);
    s->arena = applying;
}

void state_finish_checkpoint(struct state *s)
{
    while (checkpointer_hurry(s->checkpointer, state_is_tight(s)) && state_sync(s) == RC_OK) {
    }
}

struct checkpointer *state_checkpointer(struct state *s)
{
    return s->checkpointer;
}

static bool hash_one(void *arg, const struct index_hit *hit, struct slice encoded)
{
    uint64_t *h = arg;
    uint64_t sub = (uint64_t)hit->mod.sub;
    *h = fnv_add(*h ^ sub, crc32c(0, encoded));
    return true;
}

uint64_t state_hash(struct state *s)
{
    uint64_t h = FNV_SEED;
    h ^= (uint64_t)kv_revision(s->kv) * 31 + (uint64_t)kv_compacted(s->kv);
    h ^= leases_hash(&s->leases);
    h = members_hash(&s->members, h);
    if (state_level(s) > LEVEL_BASE)
        h = fnv_add(fnv_add(h, state_level(s)), s->level.first.mark);
    if (s->limits.version != 0)
        h = fnv_add(h, crc32c(0, buf_slice(&s->limits.row)));
    uint64_t digest = 0;
    (void)v2_digest(s->v2, v2_index(s->v2), &digest);
    h = fnv_add(fnv_add(fnv_add(h, v2_index(s->v2)), v2_admin_index(s->v2)), digest);
    enum rc rc = kv_each(s->kv, SLICE_LIT("\0"), SLICE_LIT("\0"), hash_one, &h);
    return rc == RC_OK ? auth_hash(s->auth, h) : 0;
}

void state_put_meta(struct state *s, struct slice key, struct slice value)
{
    pending_put(&s->pending, TABLE_META, key, value);
    flush_note(s);
}

enum rc state_get_meta(const struct state *s, struct slice key, struct slice *value)
{
    return storage_get(s->opt.storage, TABLE_META, key, value);
}
