/* Applies lease entries (grant, revoke, expiry and checkpoint) and stores the leases.
 *
 * A lease is stored as etcd's leasepb.Lease under its ID (8 bytes, big-endian). Its keys are not
 * listed there; each stored key-value pair names its lease. */
#include "core/base/must.h"
#include "core/base/wr.h"
#include "core/env/metrics.h"
#include "db/state/inner.h"
#include "db/state/lessor.h"
#include "wire/kv_codec.h"

static void on_key(void *arg, struct slice key, int64_t id)
{
    struct state *s = arg;
    leases_bind(&s->leases, key, id);
}

static void *find_binding(void *arg, struct slice key)
{
    const struct state *s = arg;
    return leases_find_key(&s->leases, key);
}

static void on_ended(void *arg, void *const *bindings, size_t n)
{
    struct state *s = arg;
    leases_take(&s->leases, (struct leased_key *const *)bindings, n);
}

void lease_init(struct state *s)
{
    leases_init(&s->leases, s->env->rng);
    lessor_init(&s->lessor, s->env, &s->leases);
    static const struct kv_lease_ops ops = {on_key, find_binding, on_ended};
    kv_on_lease(s->kv, &ops, s);
}

void lease_fini(struct state *s)
{
    deferred_finish(s);
    lessor_fini(&s->lessor);
    leases_fini(&s->leases);
}

/* ---- Storage ---- */

#define STORED_KEY_LEN 8

static void store(struct state *s, const struct lease *l)
{
    const struct pb_lease stored = {.id = l->id,
                                    .ttl = l->ttl,
                                    .remaining_ttl = l->remaining,
                                    .granted = l->granted,
                                    .owner = lease_owner(l)};
    uint8_t key[STORED_KEY_LEN];
    struct buf value = {0};
    store_u64_big(key, (uint64_t)l->id);
    wire_encode(&wire_lease, &stored, &value);
    pending_put(&s->pending, TABLE_LEASE, slice_of(key, sizeof(key)), buf_slice(&value));
    buf_fini(&value);
}

static void unstore(struct state *s, const struct lease *l)
{
    uint8_t key[STORED_KEY_LEN];
    store_u64_big(key, (uint64_t)l->id);
    pending_delete(&s->pending, TABLE_LEASE, slice_of(key, sizeof(key)));
}

struct loading {
    struct leases *leases;
    struct arena arena;
    bool damaged;
};

static bool load_one(void *arg, struct slice key, struct slice value)
{
    struct loading *ld = arg;
    struct pb_lease l;
    ld->damaged = wire_decode(&wire_lease, value, &ld->arena, &l) != RC_OK || l.id == 0 ||
                  key.n != STORED_KEY_LEN || load_u64_big(key.p) != (uint64_t)l.id || l.ttl < 0 ||
                  l.ttl > LEASE_TTL_MAX || l.remaining_ttl < 0 || l.remaining_ttl > l.ttl;
    if (ld->damaged)
        return false;
    struct lease *added = leases_add(ld->leases, l.id, l.ttl, l.granted);
    added->remaining = l.remaining_ttl;
    leases_set_owner(ld->leases, added, l.owner);
    return true;
}

enum rc lease_restore(struct state *s, struct err *err)
{
    struct loading ld = {.leases = &s->leases};
    enum rc rc = storage_scan(s->opt.storage, TABLE_LEASE, (struct slice){0}, load_one, &ld);
    arena_fini(&ld.arena);
    s->lessor.in_etcd = s->etcd_version != 0;
    if (rc == RC_OK && ld.damaged)
        rc = RC_CORRUPT;
    if (rc != RC_OK)
        return err_set(err, rc, "the stored leases are damaged (%s)", rc_text(rc));
    return RC_OK;
}

void lease_take_over(struct state *s)
{
    s->lessor.in_etcd = false;
    for (struct lease *l = leases_after(&s->leases, NULL); l; l = leases_after(&s->leases, l))
        if (l->remaining != 0) {
            l->remaining = 0;
            store(s, l);
        }
}

/* ---- Entries ---- */

static void apply_grant(struct state *s, const struct pb_lease_grant_request *r,
                        struct state_reply *reply)
{
    if (r->id == 0)
        reply->error = ETCD_LEASE_NOT_FOUND;
    else if (r->ttl > LEASE_TTL_MAX)
        reply->error = ETCD_LEASE_TTL_TOO_LARGE;
    else if (leases_find(&s->leases, r->id))
        reply->error = ETCD_LEASE_EXIST;
    if (reply->error != ETCD_OK || !account_admit_grant(s, reply))
        return;
    /* During a live migration from etcd, do not record the Raft index of the grant. A member that
     * still runs etcd will import this lease later without that index, and all members must have
     * the same state. */
    uint64_t granted = s->etcd_version != 0 ? 0 : s->applied;
    struct lease *l = leases_add(&s->leases, r->id, r->ttl > 0 ? r->ttl : 1, granted);
    if (limits_are_active(s))
        leases_set_owner(&s->leases, l, s->author);
    store(s, l);
    lessor_granted(&s->lessor, l);
    env_count(s->env, leases_granted, 1);
    struct pb_response_header h = state_header(s, reply->raft_term);
    const struct pb_lease_grant_response out = {.header = &h, .id = l->id, .ttl = l->ttl};
    wire_encode(&wire_lease_grant_response, &out, &reply->body);
}

static void delete_keys_at_once(struct state *s, const struct lease *l, bool expired)
{
    AUTO(arena_fini) struct arena a = {0};
    const struct slice *keys = lease_keys(l, &a);
    bool audited = changes_audits_lease(s, l, expired);
    if (audited)
        changes_end_lease(s, l, expired);
    for (size_t i = 0; i < l->key_n; i++) {
        if (audited)
            changes_leased_key(s, l, expired, keys[i]);
        kv_delete_leased(s->kv, keys[i]);
    }
}

/* Delete the lease's keys, in key order, at one revision.
 *
 * If `may_wait` is set and there are many keys, the deletion is first prepared over several event
 * loop iterations (db/state/plan.h). This function then returns false, and the Raft entry is
 * applied again later. So set `may_wait` only if the entry has changed nothing yet. */
static bool delete_keys(struct state *s, struct lease *l, bool expired, bool may_wait)
{
    /* For a large lease, try to delete the keys now and write their tombstones later. That is not
     * possible if the deletion goes to the audit log, which needs the sorted keys while the entry
     * is applied. */
    if (!changes_audits_lease(s, l, expired) && deferred_begin(s, l)) {
        leases_detach_all(&s->leases, l);
        return true;
    }
    if (may_wait && plan_lease_end(s, l, expired))
        return false;
    kv_begin(s->kv);
    if (s->ending.order.lease == l) {
        kv_delete_staged(s->kv);
        plan_fini(s);
    } else {
        delete_keys_at_once(s, l, expired);
    }
    /* Detach the keys before kv_end calls the listeners, which must not see them attached. */
    leases_detach_all(&s->leases, l);
    kv_end(s->kv);
    return true;
}

static void remove_lease(struct state *s, struct lease *l)
{
    unstore(s, l);
    lessor_revoked(&s->lessor, l);
    env_count(s->env, leases_revoked, 1);
    leases_remove(&s->leases, l);
}

static void apply_revoke(struct state *s, const struct pb_lease_revoke_request *r,
                         struct state_reply *reply)
{
    struct lease *l = leases_find(&s->leases, r->id);
    if (!l) {
        reply->error = ETCD_LEASE_NOT_FOUND;
        return;
    }
    if (!delete_keys(s, l, false, true))
        return;
    remove_lease(s, l);
    struct pb_response_header h = state_header(s, reply->raft_term);
    codec_header(&h, &reply->body);
}

/* Find the lease with this ID, but return NULL if it was granted after Raft index as_of. A client
 * has then revoked the lease that the entry refers to, and reused its ID. */
static struct lease *find_as_of(struct state *s, int64_t id, uint64_t as_of)
{
    struct lease *l = leases_find(&s->leases, id);
    return l && l->granted <= as_of ? l : NULL;
}

/* Apply an entry that expires leases. Only the first lease's keys may take several event loop
 * iterations to delete (db/state/plan.h). That is enough, because the leader expires a lease with
 * many keys in an entry of its own. */
static void apply_expire(struct state *s, const struct pb_lease_expire_request *r)
{
    bool first = true;
    for (size_t i = 0; i < r->ids_n; i++) {
        struct lease *l = find_as_of(s, r->ids[i], r->as_of);
        if (!l)
            continue;
        if (!delete_keys(s, l, true, first))
            return;
        remove_lease(s, l);
        first = false;
    }
}

static void apply_remaining(struct state *s, const struct pb_lease_remaining_request *r)
{
    for (size_t i = 0; i < r->checkpoints_n; i++) {
        const struct pb_lease_checkpoint *c = &r->checkpoints[i];
        struct lease *l = find_as_of(s, c->id, r->as_of);
        if (!l || c->remaining_ttl < 0 || c->remaining_ttl > l->ttl ||
            c->remaining_ttl == l->remaining)
            continue;
        l->remaining = c->remaining_ttl;
        store(s, l);
    }
}

enum rc lease_dispatch(struct state *s, const struct raft_request *r, struct state_reply *reply)
{
    union {
        struct pb_lease_grant_request grant;
        struct pb_lease_revoke_request revoke;
        struct pb_lease_expire_request expire;
        struct pb_lease_remaining_request remaining;
    } m;
    bool grant = r->field == RAFT_REQUEST_LEASE_GRANT;
    bool revoke = r->field == RAFT_REQUEST_LEASE_REVOKE;
    bool expire = r->field == RAFT_REQUEST_LEASE_EXPIRE;
    enum rc rc = wire_decode(grant    ? &wire_lease_grant_request
                             : revoke ? &wire_lease_revoke_request
                             : expire ? &wire_lease_expire_request
                                      : &wire_lease_remaining_request,
                             r->body, &s->arena, &m);
    if (rc != RC_OK)
        return rc;
    reply->error = alarm_refusal(s, r->field, grant ? LEASE_COST : 0);
    if (reply->error != ETCD_OK)
        return RC_OK;
    if (grant)
        apply_grant(s, &m.grant, reply);
    else if (revoke)
        apply_revoke(s, &m.revoke, reply);
    else if (expire)
        apply_expire(s, &m.expire);
    else
        apply_remaining(s, &m.remaining);
    CHECKED(leases_check(&s->leases));
    return RC_OK;
}
