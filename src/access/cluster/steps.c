#include "access/cluster/steps.h"

#include "access/cluster/limits.h"
#include "access/rights/key_text.h"

#define OWN_ROLE_PREFIX "moat-user"

struct planner {
    const struct access_cluster *c;
    struct arena *a;
    size_t *holders; /* by role: how many users hold it now */
    bool may_role_added[ACCESS_MAY_COUNT];
    struct buf phases[ACCESS_PHASE_COUNT];
};

/* The work on one user. */
struct change {
    const struct access_account *account; /* NULL for a new user */
    const struct access_user *wanted;
    struct slice own;                  /* the role that holds the user's key permissions */
    const struct access_role *role;    /* that role as it is now, or NULL */
    bool held;                         /* the user holds that role now */
    const struct pb_permission *perms; /* what the role holds in the end */
    size_t perms_n;
    struct slice bridge; /* a temporary role, or empty */
};

static void add_step(struct planner *p, enum access_phase phase, struct access_step step)
{
    step.phase = phase;
    buf_append(&p->phases[phase], &step, sizeof(step));
}

static void add_user_step(struct planner *p, enum access_step_kind kind, struct slice user,
                          struct slice role)
{
    enum access_phase phase = kind == ACCESS_STEP_USER_ADD     ? ACCESS_PHASE_NEW_USERS
                              : kind == ACCESS_STEP_USER_GRANT ? ACCESS_PHASE_GRANT
                                                               : ACCESS_PHASE_REVOKE;
    add_step(p, phase, (struct access_step){.kind = kind, .user = user, .role = role});
}

static void add_role(struct planner *p, struct slice role)
{
    add_step(p, ACCESS_PHASE_NEW_ROLES,
             (struct access_step){.kind = ACCESS_STEP_ROLE_ADD, .role = role});
}

static void delete_role(struct planner *p, struct slice role)
{
    add_step(p, ACCESS_PHASE_REVOKE,
             (struct access_step){.kind = ACCESS_STEP_ROLE_DELETE, .role = role});
}

static void grant_range(struct planner *p, enum access_phase phase, struct slice role,
                        const struct pb_permission *perm)
{
    add_step(p, phase,
             (struct access_step){.kind = ACCESS_STEP_ROLE_GRANT, .role = role, .perm = *perm});
}

static void revoke_range(struct planner *p, enum access_phase phase, struct slice role,
                         const struct pb_permission *perm)
{
    add_step(p, phase,
             (struct access_step){.kind = ACCESS_STEP_ROLE_REVOKE, .role = role, .perm = *perm});
}

/* ---- The names of roles ---- */

static size_t holders_of(const struct planner *p, struct slice name)
{
    const struct access_role *role = access_cluster_role(p->c, name);
    return role ? p->holders[role - p->c->roles] : 0;
}

static bool is_named_for(struct slice role, struct slice user)
{
    const struct slice prefix = SLICE_LIT(OWN_ROLE_PREFIX);
    if (!slice_has_prefix(role, prefix))
        return false;
    struct slice rest = slice_skip(role, prefix.n);
    while (rest.n > 0 && rest.p[0] >= '0' && rest.p[0] <= '9')
        rest = slice_skip(rest, 1);
    return slice_has_prefix(rest, SLICE_LIT("-")) && slice_eq(slice_skip(rest, 1), user);
}

/* A user's own role is moat-user-NAME. If another user holds that role, it cannot be changed
 * safely, and moat-user2-NAME, moat-user3-NAME and so on are used instead. */
static struct slice choose_own_role(const struct planner *p, const struct change *ch)
{
    AUTO(buf_fini) struct buf name = {0};
    for (size_t i = 0; ch->account && i < ch->account->roles_n; i++) {
        struct slice role = ch->account->roles[i];
        if (is_named_for(role, ch->wanted->name) && holders_of(p, role) == 1)
            return role;
    }
    for (unsigned n = 1; name.n == 0 || holders_of(p, buf_slice(&name)) > 0; n++) {
        buf_clear(&name);
        buf_append_str(&name, OWN_ROLE_PREFIX);
        if (n > 1)
            buf_printf(&name, "%u", n);
        buf_append_u8(&name, '-');
        buf_append_slice(&name, ch->wanted->name);
    }
    return arena_copy(p->a, buf_slice(&name));
}

/* ---- The user's own role ---- */

static bool is_same_range(const struct pb_permission *x, const struct pb_permission *y)
{
    return slice_eq(x->key, y->key) && slice_eq(x->range_end, y->range_end);
}

static const struct pb_permission *find_range(const struct pb_permission *v, size_t n,
                                              const struct pb_permission *range)
{
    for (size_t i = 0; i < n; i++)
        if (is_same_range(&v[i], range))
            return &v[i];
    return NULL;
}

static size_t count_key(const struct pb_permission *v, size_t n, struct slice key)
{
    size_t count = 0;
    for (size_t i = 0; i < n; i++)
        count += slice_eq(v[i].key, key);
    return count;
}

static void list_permissions(struct planner *p, struct change *ch)
{
    static const int32_t types[] = {[ACCESS_READ] = PB_PERMISSION_TYPE_READ,
                                    [ACCESS_WRITE] = PB_PERMISSION_TYPE_WRITE,
                                    [ACCESS_READ_WRITE] = PB_PERMISSION_TYPE_READWRITE};
    const struct access_grant *grants = access_distinct_grants(ch->wanted, p->a, &ch->perms_n);
    struct pb_permission *perms = arena_alloc(p->a, (ch->perms_n + 1) * sizeof(*perms));
    for (size_t i = 0; i < ch->perms_n; i++)
        perms[i] = (struct pb_permission){.perm_type = types[grants[i].mode],
                                          .key = grants[i].keys.from,
                                          .range_end = key_interval_range_end(grants[i].keys)};
    ch->perms = perms;
}

static bool has_permission(const struct pb_permission *v, size_t n,
                           const struct pb_permission *perm)
{
    for (size_t i = 0; i < n; i++)
        if (is_same_range(&v[i], perm) && v[i].perm_type == perm->perm_type)
            return true;
    return false;
}

static bool holds(const struct change *ch, struct slice role)
{
    return ch->account && access_account_has_role(ch->account, role);
}

/* Using the role of an interrupted run lets each run make progress. */
static bool can_reuse(const struct planner *p, const struct change *ch, const struct access_role *r)
{
    bool can = holders_of(p, r->name) == holds(ch, r->name);
    for (size_t i = 0; can && i < r->perms_n; i++)
        can = has_permission(ch->perms, ch->perms_n, &r->perms[i]);
    return can;
}

static void open_bridge(struct planner *p, struct change *ch)
{
    AUTO(buf_fini) struct buf name = {0};
    const struct access_role *left = NULL;
    for (unsigned n = 1; name.n == 0 || (left && !can_reuse(p, ch, left)); n++) {
        buf_clear(&name);
        buf_printf(&name, ACCESS_TEMPORARY_PREFIX "%u-", n);
        buf_append_slice(&name, ch->wanted->name);
        left = access_cluster_role(p->c, buf_slice(&name));
    }
    ch->bridge = arena_copy(p->a, buf_slice(&name));
    if (!left)
        add_role(p, ch->bridge);
    if (!holds(ch, ch->bridge))
        add_user_step(p, ACCESS_STEP_USER_GRANT, ch->wanted->name, ch->bridge);
}

/* A grant replaces an entry only if that entry is the first with its key, and otherwise adds an
 * entry. A revocation removes all entries of the range. So a range is narrowed by revoking it and
 * granting it again, while a temporary role carries the right that the user keeps. */
static void narrow(struct planner *p, struct change *ch, const struct pb_permission *perm)
{
    if (ch->bridge.n == 0)
        open_bridge(p, ch);
    const struct access_role *left = access_cluster_role(p->c, ch->bridge);
    if (!left || !has_permission(left->perms, left->perms_n, perm))
        grant_range(p, holds(ch, ch->bridge) ? ACCESS_PHASE_GRANT : ACCESS_PHASE_FILL_ROLES,
                    ch->bridge, perm);
    revoke_range(p, ACCESS_PHASE_REVOKE, ch->own, perm);
    grant_range(p, ACCESS_PHASE_REVOKE, ch->own, perm);
}

static void plan_range(struct planner *p, struct change *ch, const struct pb_permission *perm)
{
    const struct pb_permission *old = ch->role ? ch->role->perms : NULL;
    size_t old_n = ch->role ? ch->role->perms_n : 0;
    const struct pb_permission *differing = NULL;
    bool present = false;
    for (size_t i = 0; i < old_n; i++) {
        if (is_same_range(&old[i], perm) && old[i].perm_type == perm->perm_type)
            present = true;
        else if (is_same_range(&old[i], perm))
            differing = &old[i];
    }
    bool excess = differing && perm->perm_type != PB_PERMISSION_TYPE_READWRITE;
    if (!excess) {
        if (!present)
            grant_range(p, ch->held ? ACCESS_PHASE_GRANT : ACCESS_PHASE_FILL_ROLES, ch->own, perm);
    } else if (!ch->held) {
        revoke_range(p, ACCESS_PHASE_NEW_ROLES, ch->own, perm);
        grant_range(p, ACCESS_PHASE_FILL_ROLES, ch->own, perm);
    } else if (differing->perm_type == PB_PERMISSION_TYPE_READWRITE &&
               count_key(old, old_n, perm->key) == 1 &&
               count_key(ch->perms, ch->perms_n, perm->key) == 1) {
        grant_range(p, ACCESS_PHASE_REVOKE, ch->own, perm); /* certain to replace the entry */
    } else {
        narrow(p, ch, perm);
    }
}

static void plan_own_role(struct planner *p, struct change *ch)
{
    list_permissions(p, ch);
    ch->own = choose_own_role(p, ch);
    ch->role = access_cluster_role(p->c, ch->own);
    ch->held = holds(ch, ch->own);
    if (!ch->held && ch->perms_n == 0)
        return;
    if (!ch->role)
        add_role(p, ch->own);
    for (size_t i = 0; i < ch->perms_n; i++)
        plan_range(p, ch, &ch->perms[i]);
    /* A role that nobody holds may be left from a deleted user, and is cleaned before its use. */
    for (size_t i = 0; ch->role && i < ch->role->perms_n; i++) {
        const struct pb_permission *old = &ch->role->perms[i];
        if (!find_range(ch->perms, ch->perms_n, old) && !find_range(ch->role->perms, i, old))
            revoke_range(p, ch->held ? ACCESS_PHASE_REVOKE : ACCESS_PHASE_NEW_ROLES, ch->own, old);
    }
    if (!ch->held)
        add_user_step(p, ACCESS_STEP_USER_GRANT, ch->wanted->name, ch->own);
    if (ch->bridge.n > 0 && !access_cluster_role(p->c, ch->bridge)) /* the others go last */
        delete_role(p, ch->bridge);
}

/* ---- The user's other roles ---- */

/* Return true if a role gives something that the user must not have. */
static bool gives_too_much(const struct planner *p, struct slice name, const struct access_user *u)
{
    const struct access_role *role = access_cluster_role(p->c, name);
    for (enum access_may what = 0; what < ACCESS_MAY_COUNT; what++)
        if (slice_eq(name, access_may_role(what)) && !access_user_may(u, what))
            return true;
    for (size_t i = 0; role && i < role->perms_n; i++) {
        struct access_grant g;
        if (access_cluster_grant(p->c, &role->perms[i], p->a, &g) &&
            (((g.mode & ACCESS_READ) && !key_set_covers(u->read, g.keys)) ||
             ((g.mode & ACCESS_WRITE) && !key_set_covers(u->write, g.keys))))
            return true;
    }
    return false;
}

static enum rc plan_may(struct planner *p, const struct change *ch, enum access_may what,
                        struct err *err)
{
    struct slice role = access_may_role(what);
    if (gives_too_much(p, role, ch->wanted)) {
        const char *name = arena_string(p->a, role);
        return err_set(err, RC_INVALID,
                       "cannot give `may: %s` to %s, because the role %s has key permissions that "
                       "the file does not give. Delete the role, and apply creates it again: moat "
                       "ctl role delete %s",
                       access_may_name(what), key_text_word_str(p->a, ch->wanted->name), name,
                       name);
    }
    if (holds(ch, role))
        return RC_OK;
    if (!access_cluster_role(p->c, role) && !p->may_role_added[what])
        add_role(p, role);
    p->may_role_added[what] = true;
    add_user_step(p, ACCESS_STEP_USER_GRANT, ch->wanted->name, role);
    return RC_OK;
}

static bool is_settled(const struct access_account *account, const struct access_user *now,
                       const struct access_user *wanted)
{
    bool same = key_set_equal(now->read, wanted->read) && key_set_equal(now->write, wanted->write);
    for (enum access_may what = 0; what < ACCESS_MAY_COUNT; what++)
        same = same && access_user_may(now, what) == access_user_may(wanted, what);
    for (size_t i = 0; i < account->roles_n; i++)
        same = same && !access_is_temporary(account->roles[i]);
    return same;
}

static enum rc plan_user(struct planner *p, const struct access_target *t,
                         const struct access_user *wanted, struct err *err)
{
    struct change ch = {.account = access_cluster_user(p->c, wanted->name), .wanted = wanted};
    bool root = wanted->may[ACCESS_MAY_ROOT];
    enum rc rc = RC_OK;
    if (!ch.account)
        add_user_step(p, ACCESS_STEP_USER_ADD, wanted->name, (struct slice){0});
    else if (is_settled(ch.account, access_model_find(&t->before, wanted->name), wanted))
        return RC_OK;
    if (!root)
        plan_own_role(p, &ch);
    for (enum access_may what = 0; what < ACCESS_MAY_COUNT && rc == RC_OK; what++)
        if (wanted->may[what] && (!root || what == ACCESS_MAY_ROOT))
            rc = plan_may(p, &ch, what, err);
    for (size_t i = 0; ch.account && i < ch.account->roles_n; i++) {
        struct slice role = ch.account->roles[i];
        if (access_is_temporary(role) ||
            (!slice_eq(role, ch.own) && gives_too_much(p, role, wanted)))
            add_user_step(p, ACCESS_STEP_USER_REVOKE, wanted->name, role);
    }
    return rc;
}

/* The role goes first: after an interruption, the next run would not find it without the user. */
static void plan_removal(struct planner *p, const struct access_account *u)
{
    for (size_t i = 0; i < u->roles_n; i++)
        if (is_named_for(u->roles[i], u->name) && holders_of(p, u->roles[i]) == 1)
            delete_role(p, u->roles[i]);
    add_user_step(p, ACCESS_STEP_USER_DELETE, u->name, (struct slice){0});
}

/* A user that was created with no_password ignores a new password, and no request reveals that. */
static void plan_recreation(struct planner *p, struct slice user)
{
    static const enum access_step_kind kinds[] = {ACCESS_STEP_USER_DELETE, ACCESS_STEP_USER_ADD,
                                                  ACCESS_STEP_USER_GRANT};
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        add_step(p, ACCESS_PHASE_REVOKE,
                 (struct access_step){.kind = kinds[i], .user = user, .role = ACCESS_ROOT});
}

/* ---- The whole plan ---- */

static void count_holders(struct planner *p)
{
    const struct access_cluster *c = p->c;
    p->holders = arena_zalloc(p->a, (c->roles_n + 1) * sizeof(*p->holders));
    for (size_t i = 0; i < c->users_n; i++) {
        for (size_t k = 0; k < c->users[i].roles_n; k++) {
            const struct access_role *role = access_cluster_role(c, c->users[i].roles[k]);
            if (role)
                p->holders[role - c->roles]++;
        }
    }
}

static void set_limits(struct planner *p, enum access_phase phase,
                       const struct pb_limits_document *from, const struct pb_limits_document *to)
{
    if (!access_limits_equal(from, to))
        add_step(p, phase, (struct access_step){.kind = ACCESS_STEP_LIMITS, .limits = to});
}

enum rc access_steps_plan(const struct access_cluster *c, const struct access_target *t,
                          struct slice recreate, struct arena *a, struct access_steps *out,
                          struct err *err)
{
    AUTO(buf_fini) struct buf all = {0};
    struct planner p = {.c = c, .a = a};
    enum rc rc = RC_OK;
    count_holders(&p);
    /* The limits come first, so that no user is ever granted keys without them. */
    set_limits(&p, ACCESS_PHASE_NEW_ROLES, &c->limits, &t->interim_limits);
    for (size_t i = 0; i < t->after.users_n && rc == RC_OK; i++)
        rc = plan_user(&p, t, &t->after.users[i], err);
    for (size_t i = 0; i < c->users_n; i++)
        if (!access_model_find(&t->after, c->users[i].name))
            plan_removal(&p, &c->users[i]);
    for (size_t i = 0; i < c->roles_n; i++)
        if (access_is_temporary(c->roles[i].name))
            delete_role(&p, c->roles[i].name);
    set_limits(&p, ACCESS_PHASE_REVOKE, &t->interim_limits, &t->limits);
    if (recreate.n > 0 && access_cluster_user(c, recreate))
        plan_recreation(&p, recreate);
    for (size_t i = 0; i < ACCESS_PHASE_COUNT; i++) {
        buf_append_slice(&all, buf_slice(&p.phases[i]));
        buf_fini(&p.phases[i]);
    }
    if (rc != RC_OK)
        return rc;
    void *steps = arena_alloc(a, all.n + 1);
    if (all.n > 0)
        memcpy(steps, all.p, all.n);
    *out = (struct access_steps){steps, all.n / sizeof(struct access_step)};
    return RC_OK;
}

void access_step_text(struct buf *out, const struct access_step *step)
{
    static const struct {
        const char *before_role;
        const char *before_user;
    } texts[] = {
        [ACCESS_STEP_ROLE_ADD] = {"create the role ", NULL},
        [ACCESS_STEP_ROLE_DELETE] = {"delete the role ", NULL},
        [ACCESS_STEP_ROLE_GRANT] = {"grant a permission to the role ", NULL},
        [ACCESS_STEP_ROLE_REVOKE] = {"revoke a permission from the role ", NULL},
        [ACCESS_STEP_USER_ADD] = {NULL, "create the user "},
        [ACCESS_STEP_USER_DELETE] = {NULL, "delete the user "},
        [ACCESS_STEP_USER_GRANT] = {"grant the role ", " to the user "},
        [ACCESS_STEP_USER_REVOKE] = {"revoke the role ", " from the user "},
        [ACCESS_STEP_LIMITS] = {NULL, NULL},
    };
    if (step->kind == ACCESS_STEP_LIMITS)
        buf_append_str(out, "set the limits");
    if (texts[step->kind].before_role) {
        buf_append_str(out, texts[step->kind].before_role);
        key_text_word(out, step->role);
    }
    if (texts[step->kind].before_user) {
        buf_append_str(out, texts[step->kind].before_user);
        key_text_word(out, step->user);
    }
}
