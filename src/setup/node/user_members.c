#include "setup/node/user_members.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/os/dir_names.h"
#include "core/os/disk.h"
#include "core/os/lock.h"
#include "setup/node/paths.h"
#include "setup/profile/places.h"

#include <stdlib.h>
#include <unistd.h>

static void list_members(struct user_members *all, struct setup *s, const char *state)
{
    AUTO(dir_names_fini) struct dir_names names = dir_names_read(state);
    all->v = arena_zalloc(&s->arena, names.n * sizeof(*all->v));
    for (size_t i = 0; i < names.n; i++) {
        struct user_member *next = &all->v[all->n];
        next->dir_name = setup_text(s, "%s", names.v[i]);
        next->dir = setup_text(s, "%s/%s", state, next->dir_name);
        if (*next->dir_name != '.' && plan_load(s, next->dir, &next->plan, NULL) == RC_OK &&
            plan_exists(&next->plan))
            all->n++;
    }
}

static enum rc open_state_dir(struct user_members *all, struct setup *s, bool creates)
{
    *all = (struct user_members){.lock = -1};
    if (geteuid() == 0 || *s->options.dir)
        return RC_OK;
    AUTO(mem_free_at) char *state = places_state_dir();
    if (!state || (creates && atomic_file_make_dir(state, NULL) != RC_OK) ||
        access(state, X_OK) != 0)
        return RC_OK; /* node_open reports the cause */
    enum rc rc = lock_take_dir(state, LOCK_TURN_MS, &all->lock, &s->err);
    if (rc == RC_OK)
        list_members(all, s, state);
    return rc;
}

enum rc user_members_open(struct user_members *all, struct setup *s)
{
    return open_state_dir(all, s, true);
}

void user_members_close(struct user_members *all)
{
    if (all->lock >= 0)
        close(all->lock);
    all->lock = -1;
}

enum rc user_members_list(struct user_members *all, struct setup *s)
{
    enum rc rc = open_state_dir(all, s, false);
    user_members_close(all);
    return rc;
}

const struct user_member *user_members_find(const struct user_members *all, const char *invitation)
{
    for (size_t i = 0; i < all->n; i++)
        if (strcmp(all->v[i].plan.invitation, invitation) == 0)
            return &all->v[i];
    return NULL;
}

bool user_members_is_running(const struct user_member *b)
{
    return path_check_lock(b->dir, NULL) != RC_OK;
}

enum rc user_members_check_new_data_dir(const char *data_dir, struct err *err)
{
    struct setup s = {0};
    struct user_member own = {.dir = data_dir};
    struct user_members all = {&own, 1, -1};
    enum rc rc = RC_OK;
    bool in_own = access(setup_text(&s, "%s/data/moat", data_dir), F_OK) == 0 &&
                  plan_load(&s, data_dir, &own.plan, NULL) == RC_OK;
    if (!in_own) {
        all.n = 0;
        list_members(&all, &s, setup_text(&s, "%s/.local/state/moat", data_dir));
    }
    for (size_t i = 0; i < all.n && rc == RC_OK; i++)
        if (plan_is_startable(&all.v[i].plan))
            rc = err_set(err, RC_EXISTS,
                         "%s holds the cluster member %s, so no new server is created there. Give "
                         "a new server another --data-dir. To start the member, run: %s",
                         data_dir, all.v[i].plan.name,
                         plan_start_command(&s, &all.v[i].plan, all.v[i].dir));
    arena_fini(&s.arena);
    return rc;
}

enum rc user_members_select(struct setup *s, struct user_members *all)
{
    const char *dir = s->options.dir;
    const char *name = s->options.name;
    AUTO(mem_free_at) char *system_dir = os_disk_parent(PLACES_SYSTEM_CONFIG);
    size_t kept = 0;
    if (user_members_list(all, s) != RC_OK)
        return s->err.rc;
    if (*dir || geteuid() == 0) {
        all->v = arena_zalloc(&s->arena, sizeof(*all->v));
        all->n = 1;
        *all->v = (struct user_member){.dir_name = "", .dir = *dir ? dir : NULL};
        if (plan_load(s, *dir ? dir : system_dir, &all->v->plan, &s->err) != RC_OK)
            return s->err.rc;
        name = NULL; /* plan_check_flags explains another name */
    }
    for (size_t i = 0; i < all->n; i++) {
        const struct user_member *b = &all->v[i];
        if (name && strcmp(b->plan.name, name) != 0)
            continue;
        if (plan_check_possible(s, b->dir ? b->dir : system_dir, &b->plan) != RC_OK)
            return s->err.rc;
        if (plan_is_startable(&b->plan))
            all->v[kept++] = *b;
    }
    all->n = kept;
    return RC_OK;
}
