#include "db/state/account.h"

#include "core/base/mem.h"
#include "db/mvcc/usage.h"
#include "db/state/auth_inner.h"
#include "db/state/check.h"
#include "wire/kv_codec.h"

#include <stdlib.h>

#define REWRITES_PER_WEIGHING 32u

/* ---- Accounts ---- */

static bool limits_space(const struct user_limits *l)
{
    return l->max[PB_LIMIT_KIND_BYTES] != LIMIT_NONE || l->max[PB_LIMIT_KIND_KEYS] != LIMIT_NONE;
}

static struct account *account_of(struct state *s, struct auth_record *u)
{
    struct account *a = &u->account;
    uint64_t generation = limits_generation(s);
    if (a->generation != generation) {
        a->generation = generation;
        a->limits = limits_of(s, u->name);
        a->weighed = a->alone = false;
    }
    return a;
}

/* Return the user's record with its cached limits refreshed, or NULL if there is no such user. */
static struct auth_record *find(struct state *s, struct slice user)
{
    struct auth_record *u = auth_table_find_again(&s->auth->users, user);
    if (u)
        (void)account_of(s, u);
    return u;
}

static const struct key_range *writable(struct state *s, struct auth_record *u, size_t *n)
{
    static const struct key_range everything = {0};
    if (auth_is_root(u)) {
        *n = 1;
        return &everything;
    }
    auth_merge_permissions(s->auth, u);
    *n = u->write.n;
    return u->write.v;
}

static struct space weigh(const struct state *s, const struct key_range *v, size_t n)
{
    struct space sum = {0};
    for (size_t i = 0; i < n; i++) {
        struct index_weight w = usage_of_range(s->kv, v[i].from, v[i].to);
        sum.bytes += w.bytes;
        sum.keys += w.keys;
    }
    return sum;
}

static struct space weigh_user(struct state *s, struct auth_record *u)
{
    size_t n;
    const struct key_range *v = writable(s, u, &n);
    return weigh(s, v, n);
}

struct user_usage limits_usage(struct state *s, struct slice user)
{
    struct auth_record *u = auth_table_find(&s->auth->users, user);
    struct space used = u ? weigh_user(s, u) : (struct space){0};
    return (struct user_usage){used.bytes, used.keys, leases_owned_by(&s->leases, user)};
}

bool limits_user_can_write(struct state *s, struct slice user)
{
    struct auth_record *u = auth_table_find(&s->auth->users, user);
    size_t n = 0;
    if (u)
        (void)writable(s, u, &n);
    return n > 0;
}

/* ---- Upper bounds ---- */

struct claim {
    struct key_range range;
    struct account *account;
};

static int by_start(const void *a, const void *b)
{
    const struct claim *x = a;
    const struct claim *y = b;
    return slice_cmp(x->range.from, y->range.from);
}

static bool ends_after(const struct key_range *r, struct slice key)
{
    return r->to.n == 0 || slice_cmp(r->to, key) > 0;
}

/* Set `alone` for each user with a space limit whose writable key ranges overlap those of no other
 * such user. That user's writes cannot increase the others' usage, so they are added only to the
 * user's own usage estimate. The ranges of a single user never overlap each other. */
static void find_those_alone(struct state *s)
{
    AUTO(buf_fini) struct buf claims = {0};
    for (size_t i = 0; i < s->auth->users.n; i++) {
        struct account *a = account_of(s, s->auth->users.v[i]);
        size_t n = 0;
        a->alone = limits_space(&a->limits);
        const struct key_range *v = a->alone ? writable(s, s->auth->users.v[i], &n) : NULL;
        for (size_t k = 0; k < n; k++)
            buf_append(&claims, &(struct claim){v[k], a}, sizeof(struct claim));
    }
    struct claim *all = (struct claim *)(void *)claims.p;
    size_t n = claims.n / sizeof(*all);
    if (n < 2)
        return;
    qsort(all, n, sizeof(*all), by_start);
    const struct claim *furthest = &all[0];
    for (const struct claim *c = all + 1; c < all + n; c++) {
        if (ends_after(&furthest->range, c->range.from))
            furthest->account->alone = c->account->alone = false;
        if (furthest->range.to.n > 0 && ends_after(&c->range, furthest->range.to))
            furthest = c;
    }
}

/* Replace the upper estimate of the user's usage (account.bound) with an exact measurement.
 *
 * After a change of a user, a role or the limits, the `alone` flags must be computed again.
 * find_those_alone visits every user to do that. To amortize its cost, call it only when the number
 * of measurements since the change reaches the number of users. */
static void reweigh(struct state *s, struct auth_record *u)
{
    struct limits *l = &s->limits;
    if (l->weighed_at != u->account.generation) {
        l->weighed_at = u->account.generation;
        l->weighings = 0;
    }
    if (++l->weighings == s->auth->users.n)
        find_those_alone(s);
    u->account.bound = weigh_user(s, u);
    u->account.shared_at = l->shared;
    u->account.weighed = true;
}

static bool surely_fits(const struct state *s, const struct account *a, struct space more)
{
    const struct space *shared = &s->limits.shared;
    uint64_t bytes = a->bound.bytes + (shared->bytes - a->shared_at.bytes) + more.bytes;
    uint64_t keys = a->bound.keys + (shared->keys - a->shared_at.keys) + more.keys;
    return a->weighed && bytes <= a->limits.max[PB_LIMIT_KIND_BYTES] &&
           keys <= a->limits.max[PB_LIMIT_KIND_KEYS];
}

static void note_growth(struct state *s, struct auth_record *u, struct space more)
{
    struct space *sum = u && u->account.alone ? &u->account.bound : &s->limits.shared;
    sum->bytes += more.bytes;
    sum->keys += more.keys;
}

/* ---- What a write changes ---- */

/* A put, or a transaction with the branches that it takes. */
struct write {
    const struct pb_put_request *put;
    const struct pb_txn_request *txn;
    struct path *path;
};

struct change {
    struct state *s;
    struct range_set deleted;
    struct space added; /* total growth, without subtracting what shrinks or is deleted */
    int64_t bytes;      /* net growth */
    int64_t keys;
    /* Net growth in bytes, ignoring the encoded size of revision numbers. Replacing a value with
     * one of the same length must be allowed, even if the new revision needs another byte. The
     * lease ID does count. Otherwise a user could grow a value without limit, by repeatedly
     * attaching a lease and then replacing the lease with value bytes. */
    int64_t data_bytes;
};

static void measure_put(struct change *c, const struct pb_put_request *r)
{
    const struct lease *had = leases_of_key(&c->s->leases, r->key);
    struct put_usage u = usage_of_put(c->s->kv, r, had ? had->id : 0);
    if (range_set_covers(&c->deleted, r->key, (struct slice){0})) {
        u.before = 0; /* already subtracted with the deleted range */
        u.same_revisions = u.after;
    }
    c->keys += u.before == 0;
    c->bytes += (int64_t)u.after - (int64_t)u.before;
    c->data_bytes += (int64_t)u.same_revisions - (int64_t)u.before;
    c->added.keys += u.before == 0;
    c->added.bytes += u.after > u.before ? u.after - u.before : 0;
}

/* Visit the operations of one kind in the branches that are taken. */
static void measure_ops(struct change *c, const struct pb_txn_request *r, struct path *path,
                        enum pb_op kind)
{
    bool success;
    struct branch b = next_branch(path, r, &success);
    for (size_t i = 0; i < b.n; i++) {
        const struct pb_request_op *op = &b.ops[i];
        if (op->request_case == PB_OP_TXN)
            measure_ops(c, op->request_txn, path, kind);
        else if (op->request_case == PB_OP_PUT && kind == PB_OP_PUT)
            measure_put(c, op->request_put);
        else if (op->request_case == PB_OP_DELETE_RANGE && kind == PB_OP_DELETE_RANGE)
            range_set_add(&c->deleted, op->request_delete_range->key,
                          op->request_delete_range->range_end);
    }
}

static struct change measure(struct state *s, const struct write *w)
{
    struct change c = {.s = s};
    if (w->put)
        measure_put(&c, w->put);
    if (!w->txn)
        return c;
    w->path->at = 0;
    measure_ops(&c, w->txn, w->path, PB_OP_DELETE_RANGE);
    range_set_merge(&c.deleted); /* a key that is deleted twice frees its space once */
    struct space freed = weigh(s, c.deleted.v, c.deleted.n);
    c.bytes = c.data_bytes = -(int64_t)freed.bytes;
    c.keys = -(int64_t)freed.keys;
    w->path->at = 0;
    measure_ops(&c, w->txn, w->path, PB_OP_PUT);
    range_set_fini(&c.deleted);
    return c;
}

/* Return an upper bound of the bytes and keys that a write adds. `single` means that the write is a
 * single put. `cost` is the write's size for the quota: for each put, the key, the value and
 * STATE_QUOTA_OVERHEAD. That overhead is larger than the other fields of the encoded pair. */
static struct space most_growth(size_t cost, bool single)
{
    return (struct space){cost, single ? 1 : cost / STATE_QUOTA_OVERHEAD};
}

static bool exceeds(struct state *s, struct auth_record *u, const struct change *c,
                    enum pb_limit_kind *kind)
{
    struct account *a = &u->account;
    if (c->data_bytes <= 0 && c->keys <= 0) {
        /* This write adds no data, so it is allowed. Still measure the user's exact usage now and
         * then. If the estimate stayed too high, every write by a user who only overwrites keys
         * would need this slower check. */
        if (!a->weighed || ++a->rewrites % REWRITES_PER_WEIGHING == 0)
            reweigh(s, u);
        return false;
    }
    if (surely_fits(s, a, c->added))
        return false;
    reweigh(s, u);
    if (c->keys > 0 && a->bound.keys + (uint64_t)c->keys > a->limits.max[PB_LIMIT_KIND_KEYS]) {
        *kind = PB_LIMIT_KIND_KEYS;
        return true;
    }
    *kind = PB_LIMIT_KIND_BYTES;
    return c->data_bytes > 0 && c->bytes > 0 &&
           a->bound.bytes + (uint64_t)c->bytes > a->limits.max[PB_LIMIT_KIND_BYTES];
}

/* ---- When an entry is applied ---- */

static struct account *since_compaction(const struct state *s, struct account *a)
{
    int64_t compacted = kv_compacted(s->kv);
    if (a->compacted != compacted)
        a->written = a->borrowed = 0;
    a->compacted = compacted;
    return a;
}

static bool note_excess(const struct state *s, const struct user_limits *l, enum pb_limit_kind kind,
                        struct state_reply *reply)
{
    reply->excess = (struct limit_excess){s->author, kind, l->max[kind], l->enforce};
    if (l->enforce)
        reply->error = ETCD_NO_SPACE;
    return !l->enforce;
}

static bool admit(struct state *s, const struct write *w, size_t cost, struct state_reply *reply)
{
    struct auth_record *u = find(s, s->author);
    struct space most = most_growth(cost, w->put != NULL);
    enum pb_limit_kind kind;
    if (u)
        since_compaction(s, &u->account)->written += cost;
    if (!u || !limits_space(&u->account.limits) || surely_fits(s, &u->account, most)) {
        note_growth(s, u, most);
        return true;
    }
    struct change c = measure(s, w);
    if (exceeds(s, u, &c, &kind) && !note_excess(s, &u->account.limits, kind, reply))
        return false;
    note_growth(s, u, c.added);
    return true;
}

bool account_admit_put(struct state *s, const struct pb_put_request *r, struct state_reply *reply)
{
    return !limits_are_active(s) || admit(s, &(struct write){.put = r}, put_cost(r), reply);
}

bool account_admit_txn(struct state *s, const struct pb_txn_request *r, struct path *path,
                       struct state_reply *reply)
{
    return !limits_are_active(s) ||
           admit(s, &(struct write){.txn = r, .path = path}, txn_cost(r), reply);
}

static bool has_all_leases(const struct state *s, struct slice user, const struct user_limits *l)
{
    return leases_owned_by(&s->leases, user) >= l->max[PB_LIMIT_KIND_LEASES];
}

bool account_admit_grant(struct state *s, struct state_reply *reply)
{
    if (!limits_are_active(s))
        return true;
    struct auth_record *u = find(s, s->author);
    struct user_limits l = limits_of(s, s->author);
    if (u)
        since_compaction(s, &u->account)->written += LEASE_COST;
    return !has_all_leases(s, s->author, &l) || note_excess(s, &l, PB_LIMIT_KIND_LEASES, reply);
}

/* ---- Before an entry is proposed ---- */

static bool refuses_write(struct state *s, struct auth_record *u, const struct raft_request *r,
                          enum pb_limit_kind *kind)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_put_request put;
    struct pb_txn_request txn;
    struct path path = {0};
    struct write w = {0};
    if (r->field == RAFT_REQUEST_PUT && codec_put_request_parse(r->body, &put) == RC_OK)
        w.put = &put;
    else if (r->field == RAFT_REQUEST_TXN &&
             wire_decode(&wire_txn_request, r->body, &arena, &txn) == RC_OK &&
             txn_decide(s, &txn, &path) == RC_OK)
        w = (struct write){.txn = &txn, .path = &path};
    struct change c = measure(s, &w);
    buf_fini(&path.taken);
    return exceeds(s, u, &c, kind);
}

bool account_refuses(struct state *s, const struct raft_request *r, size_t cost,
                     enum pb_limit_kind *kind)
{
    if (!limits_are_active(s))
        return false;
    if (r->field == RAFT_REQUEST_LEASE_GRANT) {
        struct user_limits l = limits_of(s, r->username);
        *kind = PB_LIMIT_KIND_LEASES;
        return l.enforce && has_all_leases(s, r->username, &l);
    }
    struct auth_record *u = find(s, r->username);
    return u && u->account.limits.enforce && limits_space(&u->account.limits) &&
           !surely_fits(s, &u->account, most_growth(cost, r->field == RAFT_REQUEST_PUT)) &&
           refuses_write(s, u, r, kind);
}

bool account_spares_quota(struct state *s, const struct raft_request *r, size_t cost,
                          size_t in_flight)
{
    uint64_t quota = (uint64_t)s->quota;
    if (!limits_are_active(s) ||
        !state_over_quota(s, in_flight + cost + quota / ACCOUNT_RESERVE_PARTS))
        return false;
    struct user_limits l = limits_of(s, r->username);
    if (!limits_bound_writes(&l))
        return false;
    struct auth_record *u = find(s, r->username);
    if (!u || state_over_quota(s, in_flight + cost))
        return true;
    struct account *a = since_compaction(s, &u->account);
    if ((a->written > a->borrowed ? a->written : a->borrowed) + cost > quota / ACCOUNT_SHARE_PARTS)
        return true;
    a->borrowed += cost;
    return false;
}
