/* Checks permissions (etcd's server/auth/range_perm_cache.go and server/etcdserver/apply/auth.go).
 *
 * The permissions of a user's roles are merged into cached key ranges, at the first check after a
 * change. */
#include "core/base/must.h"
#include "db/mvcc/usage.h"
#include "db/state/auth_inner.h"
#include "wire/admin_roles.h"

/* Access to a lease requires permission for all its keys. If more than this many keys need
 * checking, first try a single check of their common prefix. */
#define LEASE_KEYS_FEW 64u

bool auth_is_enabled(const struct auth *a)
{
    return a->enabled;
}

uint64_t auth_revision(const struct auth *a)
{
    return a->revision;
}

bool auth_has_role(const struct pb_user *u, struct slice role)
{
    for (size_t i = 0; i < u->roles_n; i++) {
        if (slice_eq(u->roles[i], role))
            return true;
    }
    return false;
}

void auth_merge_permissions(struct auth *a, struct auth_record *u)
{
    if (u->known_at == a->changes)
        return;
    range_set_fini(&u->read);
    range_set_fini(&u->write);
    for (size_t i = 0; i < u->user.roles_n; i++) {
        const struct auth_record *role = auth_table_find(&a->roles, u->user.roles[i]);
        for (size_t k = 0; role && k < role->role.key_permission_n; k++) {
            const struct pb_permission *p = &role->role.key_permission[k];
            bool both = p->perm_type == PB_PERMISSION_TYPE_READWRITE;
            if (both || p->perm_type == PB_PERMISSION_TYPE_READ)
                range_set_add(&u->read, p->key, p->range_end);
            if (both || p->perm_type == PB_PERMISSION_TYPE_WRITE)
                range_set_add(&u->write, p->key, p->range_end);
        }
    }
    range_set_merge(&u->read);
    range_set_merge(&u->write);
    u->known_at = a->changes;
}

bool auth_is_root(const struct auth_record *u)
{
    return auth_has_role(&u->user, SLICE_LIT("root"));
}

static enum etcd_error may_touch(struct auth *a, const struct auth_who *who, enum auth_need need,
                                 struct slice key, struct slice range_end)
{
    if (who->revision == 0)
        return ETCD_USER_EMPTY;
    if (who->revision < a->revision)
        return ETCD_AUTH_OLD_REVISION;
    struct auth_record *u = auth_table_find_again(&a->users, who->user);
    if (!u)
        return ETCD_PERMISSION_DENIED;
    if (auth_is_root(u))
        return ETCD_OK;
    auth_merge_permissions(a, u);
    const struct range_set *set = need == AUTH_READ ? &u->read : &u->write;
    return range_set_covers(set, key, range_end) ? ETCD_OK : ETCD_PERMISSION_DENIED;
}

const char *auth_admin_role(enum auth_need need)
{
    if (need == AUTH_SNAPSHOT)
        return ADMIN_ROLE_SNAPSHOT;
    if (need == AUTH_COMPACT)
        return ADMIN_ROLE_COMPACT;
    return need == AUTH_INSPECT ? ADMIN_ROLE_INSPECT : NULL;
}

static enum etcd_error may_rule(const struct auth *a, const struct auth_who *who,
                                enum auth_need need)
{
    const char *role = auth_admin_role(need);
    if (who->user.n == 0)
        return ETCD_USER_EMPTY;
    const struct auth_record *u = auth_table_find(&a->users, who->user);
    if (!u)
        return ETCD_USER_NOT_FOUND;
    bool allowed = auth_is_root(u) || (role && auth_has_role(&u->user, slice_str(role)));
    return allowed ? ETCD_OK : ETCD_PERMISSION_DENIED;
}

static enum etcd_error may_enter(const struct auth *a, const struct auth_who *who)
{
    if (who->revision == 0 && who->user.n == 0)
        return ETCD_USER_EMPTY;
    return !a->tenants || auth_table_find(&a->users, who->user) ? ETCD_OK : ETCD_PERMISSION_DENIED;
}

enum etcd_error auth_may(struct auth *a, const struct auth_who *who, enum auth_need need,
                         struct slice key, struct slice range_end, struct auth_denial *why)
{
    enum etcd_error e = ETCD_OK;
    if (!a->enabled || need == AUTH_NOTHING)
        return ETCD_OK;
    if (need == AUTH_LOGIN)
        e = may_enter(a, who);
    else if (need == AUTH_READ || need == AUTH_WRITE)
        e = may_touch(a, who, need, key, range_end);
    else
        e = may_rule(a, who, need);
    if (e == ETCD_PERMISSION_DENIED)
        *why = (struct auth_denial){
            .need = need, .user = who->user, .key = key, .range_end = range_end};
    return e;
}

enum etcd_error auth_may_know_lease(struct auth *a, const struct auth_who *who,
                                    const struct lease *l, struct auth_denial *why)
{
    if (!a->enabled || !a->tenants)
        return ETCD_OK;
    enum etcd_error e = auth_may(a, who, AUTH_LOGIN, (struct slice){0}, (struct slice){0}, why);
    if (e != ETCD_OK || !l || !l->owner || slice_eq(lease_owner(l), who->user) ||
        may_rule(a, who, AUTH_ROOT) == ETCD_OK)
        return e;
    *why = (struct auth_denial){.need = AUTH_OWNER, .user = who->user};
    return ETCD_PERMISSION_DENIED;
}

/* Return how many of the lease's keys need a permission check. Each lease remembers its last
 * successful check. If that check was for this user and access type, and permissions have not
 * changed, only the keys attached since then need one. In any other case, all keys do. */
static uint64_t count_unchecked_keys(const struct auth *a, const struct auth_record *u,
                                     enum auth_need need, const struct lease *l)
{
    const struct lease_authorized *j = &l->authorized;
    bool known = u && j->user == u->id && j->changes == a->changes && j->need == (int)need;
    return known ? l->bound - j->bound : l->bound;
}

/* Return true if the user's permissions cover the whole common prefix of the lease's keys. */
static bool may_touch_prefix(struct auth *a, const struct auth_who *who, enum auth_need need,
                             const struct lease *l)
{
    AUTO(buf_fini) struct buf end = {0};
    usage_range_end(lease_prefix(l), &end);
    return may_touch(a, who, need, lease_prefix(l),
                     end.n > 0 ? buf_slice(&end) : SLICE_LIT("\0")) == ETCD_OK;
}

enum etcd_error auth_may_lease(struct auth *a, const struct auth_who *who, enum auth_need need,
                               struct lease *l, struct auth_denial *why)
{
    enum etcd_error e = auth_may_know_lease(a, who, l, why);
    if (e != ETCD_OK || !a->enabled || !l || l->key_n == 0 ||
        may_rule(a, who, AUTH_ROOT) == ETCD_OK)
        return e;
    const struct auth_record *u = auth_table_find(&a->users, who->user);
    uint64_t left = count_unchecked_keys(a, u, need, l);
    if (left > LEASE_KEYS_FEW && may_touch_prefix(a, who, need, l))
        return ETCD_OK;
    const struct leased_key *k = lease_key_before(l, NULL);
    do { /* Always check one key, because auth_may also detects an outdated auth revision. */
        e = auth_may(a, who, need, leased_key_bytes(k), (struct slice){0}, why);
        k = lease_key_before(l, k);
    } while (e == ETCD_OK && k && left-- > 1);
    if (e == ETCD_PERMISSION_DENIED)
        why->leased = true;
    if (e == ETCD_OK)
        l->authorized = (struct lease_authorized){u->id, a->changes, l->bound, (int)need};
    return e;
}

enum etcd_error auth_may_renew(struct auth *a, const struct auth_caller *caller, struct lease *l)
{
    struct auth_who who = caller->who;
    struct auth_denial why;
    if (!a->enabled)
        return ETCD_OK;
    if (caller->token_index != 0) {
        who.revision = a->revision;
        if (!a->tokens || !simple_tokens_find_digest(a->tokens, caller->token_index,
                                                     caller->token_digest, &who.user))
            return ETCD_INVALID_AUTH_TOKEN;
    }
    enum etcd_error e = may_enter(a, &who);
    return e == ETCD_OK ? auth_may_lease(a, &who, AUTH_WRITE, l, &why) : e;
}

/* ---- Requests ---- */

struct authorizing {
    struct auth *a;
    const struct leases *leases;
    const struct auth_who *who;
    struct auth_denial *why;
};

static enum etcd_error may(struct authorizing *j, enum auth_need need, struct slice key,
                           struct slice range_end)
{
    return auth_may(j->a, j->who, need, key, range_end, j->why);
}

static enum etcd_error authorize_lease(struct authorizing *j, int64_t id)
{
    return auth_may_lease(j->a, j->who, AUTH_WRITE, leases_find(j->leases, id), j->why);
}

static enum etcd_error authorize_put(struct authorizing *j, const struct pb_put_request *r)
{
    static const struct slice point = {0};
    enum etcd_error e = may(j, AUTH_WRITE, r->key, point);
    /* Binding a key to a lease needs the same permission as revoking it. */
    if (e == ETCD_OK && r->lease != 0)
        e = authorize_lease(j, r->lease);
    if (e == ETCD_OK && r->prev_kv)
        e = may(j, AUTH_READ, r->key, point);
    return e;
}

static enum etcd_error authorize_delete(struct authorizing *j,
                                        const struct pb_delete_range_request *r, bool read_first)
{
    enum etcd_error e = ETCD_OK;
    if (r->prev_kv && read_first) /* in a transaction, the read permission is checked first */
        e = may(j, AUTH_READ, r->key, r->range_end);
    if (e == ETCD_OK)
        e = may(j, AUTH_WRITE, r->key, r->range_end);
    if (e == ETCD_OK && r->prev_kv && !read_first)
        e = may(j, AUTH_READ, r->key, r->range_end);
    return e;
}

static enum etcd_error authorize_txn(struct authorizing *j, const struct pb_txn_request *r);

static enum etcd_error authorize_op(struct authorizing *j, const struct pb_request_op *op)
{
    switch (op->request_case) {
    case PB_OP_RANGE:
        return may(j, AUTH_READ, op->request_range->key, op->request_range->range_end);
    case PB_OP_PUT:
        return authorize_put(j, op->request_put);
    case PB_OP_DELETE_RANGE:
        return authorize_delete(j, op->request_delete_range, true);
    case PB_OP_TXN:
        return authorize_txn(j, op->request_txn);
    default:
        return ETCD_OK;
    }
}

/* Check both branches, because otherwise a denial would reveal the result of the comparison. The
 * decoder has already limited the nesting depth. */
static enum etcd_error authorize_txn(struct authorizing *j, const struct pb_txn_request *r)
{
    enum etcd_error e = ETCD_OK;
    for (size_t i = 0; i < r->compare_n && e == ETCD_OK; i++)
        e = may(j, AUTH_READ, r->compare[i].key, r->compare[i].range_end);
    for (size_t i = 0; i < r->success_n && e == ETCD_OK; i++)
        e = authorize_op(j, &r->success[i]);
    for (size_t i = 0; i < r->failure_n && e == ETCD_OK; i++)
        e = authorize_op(j, &r->failure[i]);
    return e;
}

static enum etcd_error authorize_user_get(struct authorizing *j,
                                          const struct pb_auth_user_get_request *r)
{
    enum etcd_error e = may(j, AUTH_ROOT, (struct slice){0}, (struct slice){0});
    return slice_eq(r->name, j->who->user) ? ETCD_OK : e;
}

static enum etcd_error authorize_role_get(struct authorizing *j,
                                          const struct pb_auth_role_get_request *r)
{
    enum etcd_error e = may(j, AUTH_ROOT, (struct slice){0}, (struct slice){0});
    if (e == ETCD_OK)
        return ETCD_OK;
    const struct auth_record *u = auth_table_find(&j->a->users, j->who->user);
    return u && auth_has_role(&u->user, r->role) ? ETCD_OK : e;
}

static enum etcd_error authorize_message(struct authorizing *j, uint32_t field,
                                         struct slice request, struct arena *arena)
{
    union {
        struct pb_put_request put;
        struct pb_delete_range_request delete_range;
        struct pb_txn_request txn;
        struct pb_lease_revoke_request revoke;
        struct pb_auth_user_get_request user_get;
        struct pb_auth_role_get_request role_get;
    } m;
    static const struct {
        uint32_t field;
        const struct wire_message *message;
    } messages[] = {
        {RAFT_REQUEST_PUT, &wire_put_request},
        {RAFT_REQUEST_DELETE_RANGE, &wire_delete_range_request},
        {RAFT_REQUEST_TXN, &wire_txn_request},
        {RAFT_REQUEST_LEASE_REVOKE, &wire_lease_revoke_request},
        {RAFT_REQUEST_AUTH_USER_GET, &wire_auth_user_get_request},
        {RAFT_REQUEST_AUTH_ROLE_GET, &wire_auth_role_get_request},
    };
    size_t i = 0;
    if (field == RAFT_REQUEST_LEASE_GRANT)
        return auth_may_know_lease(j->a, j->who, NULL, j->why);
    while (i < ARRAY_LEN(messages) && messages[i].field != field)
        i++;
    if (i == ARRAY_LEN(messages))
        return ETCD_OK;
    enum rc rc = wire_decode(messages[i].message, request, arena, &m);
    must(rc == RC_OK); /* the request was decoded before it was proposed */
    switch (field) {
    case RAFT_REQUEST_PUT:
        return authorize_put(j, &m.put);
    case RAFT_REQUEST_DELETE_RANGE:
        return authorize_delete(j, &m.delete_range, false);
    case RAFT_REQUEST_TXN:
        return authorize_txn(j, &m.txn);
    case RAFT_REQUEST_LEASE_REVOKE:
        return authorize_lease(j, m.revoke.id);
    case RAFT_REQUEST_AUTH_USER_GET:
        return authorize_user_get(j, &m.user_get);
    default:
        return authorize_role_get(j, &m.role_get);
    }
}

enum etcd_error auth_authorize_txn(struct state *s, const struct auth_who *who,
                                   const struct pb_txn_request *r, struct auth_denial *why)
{
    struct authorizing j = {.a = s->auth, .leases = &s->leases, .who = who, .why = why};
    return s->auth->enabled ? authorize_txn(&j, r) : ETCD_OK;
}

/* Only root manages users, roles and limits, and sees lists of them. */
static bool needs_root(uint32_t field)
{
    if (field == RAFT_REQUEST_LIMITS_SET)
        return true;
    return field >= RAFT_REQUEST_AUTH_ENABLE && field <= RAFT_REQUEST_AUTH_ROLE_REVOKE_PERMISSION &&
           field != RAFT_REQUEST_AUTHENTICATE && field != RAFT_REQUEST_AUTH_STATUS &&
           field != RAFT_REQUEST_AUTH_USER_GET && field != RAFT_REQUEST_AUTH_ROLE_GET;
}

enum etcd_error auth_authorize(struct state *s, const struct auth_who *who, uint32_t field,
                               struct slice request, struct auth_denial *why)
{
    struct authorizing j = {.a = s->auth, .leases = &s->leases, .who = who, .why = why};
    struct arena arena = {0};
    if (!s->auth->enabled)
        return ETCD_OK;
    enum etcd_error e = needs_root(field) ? may(&j, AUTH_ROOT, (struct slice){0}, (struct slice){0})
                                          : authorize_message(&j, field, request, &arena);
    arena_fini(&arena);
    return e;
}
