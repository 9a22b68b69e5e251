#include "access/cluster/target.h"

#include "access/cluster/limits.h"
#include "core/base/buf.h"
#include "setup/authority/accounts.h"
#include "setup/authority/authority.h"
#include "wire/mailbox.h"

#include <stdlib.h>

/* ---- What the cluster's own commands rely on ---- */

bool access_is_temporary(struct slice name)
{
    const struct slice prefix = SLICE_LIT(ACCESS_TEMPORARY_PREFIX);
    if (!slice_has_prefix(name, prefix))
        return false;
    struct slice number = slice_before(slice_skip(name, prefix.n), '-');
    bool is = number.n > 0;
    for (size_t i = 0; is && i < number.n; i++)
        is = number.p[i] >= '0' && number.p[i] <= '9';
    return is;
}

/* Return true if the cluster was made by `moat init`, so that it has the user AUTHORITY_USER. */
static bool access_has_authority(const struct access_cluster *c)
{
    const struct access_account *u = access_cluster_user(c, SLICE_LIT(AUTHORITY_USER));
    return u && access_account_has_role(u, ACCESS_ROOT);
}

bool access_is_invitation(const struct access_cluster *c, const struct access_user *u)
{
    const struct slice prefix = SLICE_LIT(ACCOUNTS_INVITATION_PREFIX);
    AUTO(buf_fini) struct buf mailbox = {0};
    AUTO(arena_fini) struct arena a = {0};
    bool is = slice_has_prefix(u->name, prefix) && access_has_authority(c);
    for (enum access_may what = 0; what < ACCESS_MAY_COUNT; what++)
        is = is && !u->may[what];
    if (!is)
        return false;
    /* The user may have no keys but those of its own invitation. */
    buf_append_str(&mailbox, MAILBOX_INVITE_PREFIX);
    buf_append_slice(&mailbox, slice_skip(u->name, prefix.n));
    buf_append_u8(&mailbox, '/');
    const struct key_interval own = key_interval_of_prefix(&a, buf_slice(&mailbox));
    for (size_t i = 0; is && i < u->grants_n; i++)
        is = key_interval_equal(u->grants[i].keys, own);
    return is;
}

static bool is_member_admin(const struct access_cluster *c, struct slice name)
{
    const struct slice suffix = SLICE_LIT(AUTHORITY_ADMIN_SUFFIX);
    if (!slice_has_suffix(name, suffix))
        return false;
    for (size_t i = 0; i < c->members_n; i++)
        if (slice_eq(c->members[i].name, slice_of(name.p, name.n - suffix.n)))
            return true;
    return false;
}

static const char *why_needed(const struct access_cluster *c, const struct access_user *u)
{
    if (slice_eq(u->name, ACCESS_ROOT))
        return "authentication requires it";
    if (!access_has_authority(c))
        return NULL;
    if (slice_is(u->name, AUTHORITY_USER))
        return "it renews certificates and admits invited machines";
    if (is_member_admin(c, u->name))
        return "it is the administrator on a member's machine";
    return access_is_invitation(c, u) ? "it belongs to an open invitation" : NULL;
}

/* An enrolled client fetches its renewed certificate from one key (setup/profile/renew.h). It keeps
 * that right, also if the right came from a wider range that the file no longer gives. */
static void keep_renewal(const struct access_account *account, const struct access_user *old,
                         struct access_user *u, struct arena *a)
{
    AUTO(buf_fini) struct buf name = {0};
    buf_append_str(&name, MAILBOX_CERT_PREFIX);
    buf_append_slice(&name, u->name);
    struct key_interval key = key_interval_of_key(a, buf_slice(&name));
    bool keep =
        account->enrolled && key_set_has(old->read, key.from) && !key_set_has(u->read, key.from);
    for (size_t i = 0; i < old->grants_n; i++)
        keep = keep || ((old->grants[i].mode & ACCESS_READ) &&
                        key_interval_equal(old->grants[i].keys, key));
    if (!keep)
        return;
    struct access_grant *grants = arena_alloc(a, (u->grants_n + 1) * sizeof(*grants));
    for (size_t i = 0; i < u->grants_n; i++)
        grants[i] = u->grants[i];
    grants[u->grants_n++] = (struct access_grant){.keys = key, .mode = ACCESS_READ};
    u->grants = grants;
}

/* ---- The target ---- */

static void add_listed(struct access_target *t, const struct access_cluster *c,
                       const struct access_model *file, struct arena *a)
{
    for (size_t i = 0; i < file->users_n; i++) {
        struct access_user *u = &t->after.users[t->after.users_n++];
        *u = file->users[i];
        const struct access_user *old = access_model_find(&t->before, u->name);
        if (old)
            keep_renewal(access_cluster_user(c, u->name), old, u, a);
    }
}

static void add_unlisted(struct access_target *t, const struct access_cluster *c,
                         const struct access_model *file, struct access_target_options opt,
                         struct arena *a)
{
    struct access_unlisted *unlisted = arena_alloc(a, (c->users_n + 1) * sizeof(*unlisted));
    t->unlisted = unlisted;
    for (size_t i = 0; i < t->before.users_n; i++) {
        const struct access_user *old = &t->before.users[i];
        if (access_model_find(file, old->name) || access_is_temporary(old->name))
            continue;
        const char *needed = why_needed(c, old);
        bool withdrawn =
            opt.withdrawn && opt.withdrawn[access_cluster_user(c, old->name) - c->users];
        bool deleted = (opt.prune || withdrawn) && !needed;
        unlisted[t->unlisted_n++] = (struct access_unlisted){old, needed, deleted};
        if (deleted)
            continue;
        struct access_user *u = &t->after.users[t->after.users_n++];
        *u = *old;
        u->may[ACCESS_MAY_ROOT] |= opt.needs_root && slice_eq(u->name, ACCESS_ROOT);
    }
}

static struct pb_limits_document without_deleted_users(const struct access_target *t,
                                                       struct arena *a)
{
    const struct pb_limits_document *all = &t->interim_limits;
    struct pb_limits_document d = *all;
    d.users = arena_alloc(a, (all->users_n + 1) * sizeof(*d.users));
    d.users_n = 0;
    for (size_t i = 0; i < all->users_n; i++)
        if (access_model_find(&t->after, all->users[i].name) ||
            !access_model_find(&t->before, all->users[i].name))
            d.users[d.users_n++] = all->users[i];
    return d;
}

struct access_target access_target_of(const struct access_cluster *c,
                                      const struct access_model *file,
                                      struct access_target_options opt, struct arena *a)
{
    struct access_target t = {.before = access_cluster_model(c, a), .after = *file};
    t.after.users = arena_alloc(a, (file->users_n + c->users_n + 1) * sizeof(*t.after.users));
    t.after.users_n = 0;
    add_listed(&t, c, file, a);
    add_unlisted(&t, c, file, opt, a);
    if (opt.needs_root && !access_model_find(file, ACCESS_ROOT) &&
        !access_cluster_user(c, ACCESS_ROOT))
        t.after.users[t.after.users_n++] =
            (struct access_user){.name = ACCESS_ROOT, .may[ACCESS_MAY_ROOT] = true};
    if (opt.keeps_settings) {
        t.after.defaults = t.before.defaults;
        t.after.tenants = t.before.tenants;
        t.after.audit = t.before.audit;
    }
    access_model_finish(&t.after, a);
    if (c->server != ACCESS_SERVER_ETCD) {
        t.interim_limits = access_limits_document(&t.after, &c->limits, a);
        t.limits =
            opt.prune ? access_limits_document(&t.after, NULL, a) : without_deleted_users(&t, a);
    }
    return t;
}

static int compare_ranges(const void *a, const void *b)
{
    const struct access_grant *x = a;
    const struct access_grant *y = b;
    int order = slice_cmp(x->keys.from, y->keys.from);
    return order ? order : key_bound_compare(x->keys.to, y->keys.to);
}

struct access_grant *access_distinct_grants(const struct access_user *u, struct arena *a, size_t *n)
{
    struct access_grant *v = arena_alloc(a, (u->grants_n + 1) * sizeof(*v));
    for (size_t i = 0; i < u->grants_n; i++)
        v[i] = u->grants[i];
    qsort(v, u->grants_n, sizeof(*v), compare_ranges);
    *n = 0;
    for (size_t i = 0; i < u->grants_n; i++) {
        if (*n > 0 && key_interval_equal(v[*n - 1].keys, v[i].keys))
            v[*n - 1].mode |= v[i].mode;
        else
            v[(*n)++] = v[i];
    }
    return v;
}
