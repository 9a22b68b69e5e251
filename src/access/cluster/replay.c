#include "access/cluster/replay.h"

/* The arrays of a copy always have room up to the next power of two. */
static void *copy_array(struct arena *a, const void *v, size_t n, size_t size)
{
    void *copy = arena_alloc(a, (2 * n + 1) * size);
    if (n > 0)
        memcpy(copy, v, n * size);
    return copy;
}

/* Insert an element into an array that is sorted by the slice at the start of each element. */
static void *insert(struct arena *a, void *v, size_t *n, const void *element, size_t size)
{
    uint8_t *bytes = (*n & (*n - 1)) == 0 ? copy_array(a, v, *n, size) : v;
    size_t at = *n;
    while (at > 0 && slice_cmp(*(const struct slice *)(const void *)(bytes + (at - 1) * size),
                               *(const struct slice *)element) > 0)
        at--;
    memmove(bytes + (at + 1) * size, bytes + at * size, (*n - at) * size);
    memcpy(bytes + at * size, element, size);
    ++*n;
    return bytes;
}

static void remove_at(void *v, size_t *n, size_t at, size_t size)
{
    uint8_t *bytes = v;
    memmove(bytes + at * size, bytes + (at + 1) * size, (--*n - at) * size);
}

void access_replay_init(struct access_cluster *copy, const struct access_cluster *original)
{
    *copy = *original;
    copy->arena = (struct arena){0};
    struct arena *a = &copy->arena;
    copy->users = copy_array(a, copy->users, copy->users_n, sizeof(*copy->users));
    copy->roles = copy_array(a, copy->roles, copy->roles_n, sizeof(*copy->roles));
    for (size_t i = 0; i < copy->users_n; i++) {
        struct access_account *u = &copy->users[i];
        u->roles = copy_array(a, u->roles, u->roles_n, sizeof(*u->roles));
    }
    for (size_t i = 0; i < copy->roles_n; i++) {
        struct access_role *r = &copy->roles[i];
        r->perms = copy_array(a, r->perms, r->perms_n, sizeof(*r->perms));
    }
}

static void grant_permission(struct arena *a, struct access_role *r, const struct pb_permission *p)
{
    size_t first = 0;
    while (first < r->perms_n && !slice_eq(r->perms[first].key, p->key))
        first++;
    if (first < r->perms_n && slice_eq(r->perms[first].range_end, p->range_end)) {
        r->perms[first] = *p;
        return;
    }
    if ((r->perms_n & (r->perms_n - 1)) == 0)
        r->perms = copy_array(a, r->perms, r->perms_n, sizeof(*p));
    r->perms[r->perms_n++] = *p;
}

static bool revoke_permission(struct access_role *r, const struct pb_permission *p)
{
    size_t before = r->perms_n;
    for (size_t i = before; i-- > 0;)
        if (slice_eq(r->perms[i].key, p->key) && slice_eq(r->perms[i].range_end, p->range_end))
            remove_at(r->perms, &r->perms_n, i, sizeof(*p));
    return r->perms_n < before;
}

static bool revoke_role(struct access_account *u, struct slice role)
{
    for (size_t i = 0; i < u->roles_n; i++) {
        if (slice_eq(u->roles[i], role)) {
            remove_at(u->roles, &u->roles_n, i, sizeof(role));
            return true;
        }
    }
    return false;
}

static bool change_role(struct access_cluster *c, const struct access_step *step)
{
    struct access_role *r = access_cluster_role(c, step->role);
    if ((r != NULL) == (step->kind == ACCESS_STEP_ROLE_ADD))
        return false;
    if (!r) {
        const struct access_role added = {.name = step->role};
        c->roles = insert(&c->arena, c->roles, &c->roles_n, &added, sizeof(added));
    } else if (step->kind == ACCESS_STEP_ROLE_DELETE) {
        remove_at(c->roles, &c->roles_n, (size_t)(r - c->roles), sizeof(*r));
        for (size_t i = 0; i < c->users_n; i++)
            revoke_role(&c->users[i], step->role);
    } else if (step->kind == ACCESS_STEP_ROLE_GRANT) {
        grant_permission(&c->arena, r, &step->perm);
    } else {
        return revoke_permission(r, &step->perm);
    }
    return true;
}

static bool change_user(struct access_cluster *c, const struct access_step *step)
{
    struct access_account *u = access_cluster_user(c, step->user);
    if ((u != NULL) == (step->kind == ACCESS_STEP_USER_ADD))
        return false;
    if (!u) {
        const struct access_account added = {.name = step->user};
        c->users = insert(&c->arena, c->users, &c->users_n, &added, sizeof(added));
    } else if (step->kind == ACCESS_STEP_USER_DELETE) {
        remove_at(c->users, &c->users_n, (size_t)(u - c->users), sizeof(*u));
    } else if (step->kind == ACCESS_STEP_USER_REVOKE) {
        return revoke_role(u, step->role);
    } else if (access_account_has_role(u, step->role) ||
               (!slice_eq(step->role, ACCESS_ROOT) && !access_cluster_role(c, step->role))) {
        return false;
    } else {
        u->roles = insert(&c->arena, u->roles, &u->roles_n, &step->role, sizeof(step->role));
    }
    return true;
}

bool access_replay_step(struct access_cluster *copy, const struct access_step *step)
{
    switch (step->kind) {
    case ACCESS_STEP_LIMITS:
        copy->limits = *step->limits;
        return true;
    case ACCESS_STEP_ROLE_ADD:
    case ACCESS_STEP_ROLE_DELETE:
    case ACCESS_STEP_ROLE_GRANT:
    case ACCESS_STEP_ROLE_REVOKE:
        return change_role(copy, step);
    case ACCESS_STEP_USER_ADD:
    case ACCESS_STEP_USER_DELETE:
    case ACCESS_STEP_USER_GRANT:
    case ACCESS_STEP_USER_REVOKE:
        break;
    }
    return change_user(copy, step);
}
