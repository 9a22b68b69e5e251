#include "access/cluster/state.h"

#include "access/cluster/limits.h"
#include "core/base/compare.h"
#include "wire/admin_roles.h"

#include <stdlib.h>

void access_cluster_fini(struct access_cluster *c)
{
    arena_fini(&c->arena);
    *c = (struct access_cluster){0};
}

_Static_assert(offsetof(struct access_account, name) == 0 &&
                   offsetof(struct access_role, name) == 0,
               "users and roles are searched with compare_slices");

struct access_account *access_cluster_user(const struct access_cluster *c, struct slice name)
{
    return c->users_n ? bsearch(&name, c->users, c->users_n, sizeof(*c->users), compare_slices)
                      : NULL;
}

struct access_role *access_cluster_role(const struct access_cluster *c, struct slice name)
{
    return c->roles_n ? bsearch(&name, c->roles, c->roles_n, sizeof(*c->roles), compare_slices)
                      : NULL;
}

bool access_account_has_role(const struct access_account *u, struct slice role)
{
    for (size_t i = 0; i < u->roles_n; i++)
        if (slice_eq(u->roles[i], role))
            return true;
    return false;
}

struct slice access_may_role(enum access_may what)
{
    static const char *const roles[ACCESS_MAY_COUNT] = {
        [ACCESS_MAY_ROOT] = "root",
        [ACCESS_MAY_SNAPSHOT] = ADMIN_ROLE_SNAPSHOT,
        [ACCESS_MAY_COMPACT] = ADMIN_ROLE_COMPACT,
        [ACCESS_MAY_INSPECT] = ADMIN_ROLE_INSPECT,
    };
    return slice_str(roles[what]);
}

/* Returns 0 for an unknown type, which the servers store but ignore. */
static unsigned mode_of(const struct pb_permission *p)
{
    return p->perm_type == PB_PERMISSION_TYPE_READ        ? ACCESS_READ
           : p->perm_type == PB_PERMISSION_TYPE_WRITE     ? ACCESS_WRITE
           : p->perm_type == PB_PERMISSION_TYPE_READWRITE ? ACCESS_READ_WRITE
                                                          : 0;
}

bool access_cluster_grant(const struct access_cluster *c, const struct pb_permission *p,
                          struct arena *a, struct access_grant *out)
{
    struct key_interval keys;
    /* Only etcd 3.4 accepts an empty key, which it orders after all other keys (pkg/adt,
     * BytesAffineComparable). moat 0.2 imported such permissions. moat orders the key first, and
     * then reads the range_end
     * "\0" as an ordinary key (db/authz/range_set.c). */
    bool void_range = p->key.n == 0 &&
                      (c->server == ACCESS_SERVER_ETCD || slice_eq(p->range_end, SLICE_LIT("\0")));
    if (mode_of(p) == 0 || void_range || !key_interval_of_range(a, p->key, p->range_end, &keys))
        return false;
    *out = (struct access_grant){.keys = keys, .mode = (enum access_mode)mode_of(p)};
    return true;
}

static struct access_user user_of(const struct access_cluster *c,
                                  const struct access_account *account, struct arena *a)
{
    struct access_user u = {.name = account->name};
    size_t most = 0;
    for (size_t i = 0; i < account->roles_n; i++) {
        const struct access_role *role = access_cluster_role(c, account->roles[i]);
        most += role ? role->perms_n : 0;
    }
    struct access_grant *grants = arena_alloc(a, (most + 1) * sizeof(*grants));
    for (size_t i = 0; i < account->roles_n; i++) {
        const struct access_role *role = access_cluster_role(c, account->roles[i]);
        if (!role || slice_eq(role->name, ACCESS_ROOT))
            continue;
        for (size_t k = 0; k < role->perms_n; k++)
            if (access_cluster_grant(c, &role->perms[k], a, &grants[u.grants_n]))
                grants[u.grants_n++].role = role->name;
    }
    u.grants = grants;
    for (enum access_may what = 0; what < ACCESS_MAY_COUNT; what++)
        u.may[what] = access_account_has_role(account, access_may_role(what));
    return u;
}

struct access_model access_cluster_model(const struct access_cluster *c, struct arena *a)
{
    struct access_model m = {.users = arena_alloc(a, (c->users_n + 1) * sizeof(*m.users)),
                             .users_n = c->users_n};
    for (size_t i = 0; i < c->users_n; i++)
        m.users[i] = user_of(c, &c->users[i], a);
    access_model_finish(&m, a);
    access_limits_into_model(&c->limits, &m);
    return m;
}

/* etcd may list one range several times, in an order that depends on an unstable sort. Only the sum
 * of a range's entries matters. */
static unsigned modes_of_range(const struct access_role *role, const struct pb_permission *range)
{
    enum { LISTED = 4 };
    unsigned modes = 0;
    for (size_t i = 0; i < role->perms_n; i++)
        if (slice_eq(role->perms[i].key, range->key) &&
            slice_eq(role->perms[i].range_end, range->range_end))
            modes |= LISTED | mode_of(&role->perms[i]);
    return modes;
}

static bool ranges_agree(const struct access_role *x, const struct access_role *y)
{
    for (size_t i = 0; i < x->perms_n; i++)
        if (modes_of_range(x, &x->perms[i]) != modes_of_range(y, &x->perms[i]))
            return false;
    return true;
}

static bool is_same_user(const struct access_account *x, const struct access_account *y)
{
    bool same = slice_eq(x->name, y->name) && x->roles_n == y->roles_n;
    for (size_t i = 0; same && i < x->roles_n; i++)
        same = access_account_has_role(y, x->roles[i]);
    return same;
}

bool access_cluster_same_rights(const struct access_cluster *x, const struct access_cluster *y)
{
    bool same =
        x->auth_enabled == y->auth_enabled && x->users_n == y->users_n && x->roles_n == y->roles_n;
    for (size_t i = 0; same && i < x->users_n; i++)
        same = is_same_user(&x->users[i], &y->users[i]);
    for (size_t i = 0; same && i < x->roles_n; i++)
        same = slice_eq(x->roles[i].name, y->roles[i].name) &&
               ranges_agree(&x->roles[i], &y->roles[i]) && ranges_agree(&y->roles[i], &x->roles[i]);
    return same;
}
