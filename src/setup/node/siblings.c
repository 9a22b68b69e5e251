#include "setup/node/siblings.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/os/dir_names.h"
#include "core/os/disk.h"
#include "core/os/lock.h"
#include "setup/node/store.h"
#include "setup/profile/places.h"

#include <stdlib.h>
#include <unistd.h>

static void list_members(struct siblings *all, struct setup *s, const char *state)
{
    AUTO(dir_names_fini) struct dir_names names = dir_names_read(state);
    all->v = arena_zalloc(&s->arena, names.n * sizeof(*all->v));
    for (size_t i = 0; i < names.n; i++) {
        struct sibling *next = &all->v[all->n];
        next->dir_name = setup_text(s, "%s", names.v[i]);
        next->dir = setup_text(s, "%s/%s", state, next->dir_name);
        if (*next->dir_name != '.' && plan_load(s, next->dir, &next->plan, NULL) == RC_OK &&
            plan_exists(&next->plan))
            all->n++;
    }
}

static enum rc open_state_dir(struct siblings *all, struct setup *s, bool creates)
{
    *all = (struct siblings){.lock = -1};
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

enum rc siblings_open(struct siblings *all, struct setup *s)
{
    return open_state_dir(all, s, true);
}

void siblings_close(struct siblings *all)
{
    if (all->lock >= 0)
        close(all->lock);
    all->lock = -1;
}

enum rc siblings_list(struct siblings *all, struct setup *s)
{
    enum rc rc = open_state_dir(all, s, false);
    siblings_close(all);
    return rc;
}

const struct sibling *siblings_find(const struct siblings *all, const char *invitation)
{
    for (size_t i = 0; i < all->n; i++)
        if (strcmp(all->v[i].plan.invitation, invitation) == 0)
            return &all->v[i];
    return NULL;
}

bool siblings_is_running(const struct sibling *b)
{
    return store_check_lock(b->dir, NULL) != RC_OK;
}

enum rc siblings_check_new_data_dir(const char *data_dir, struct err *err)
{
    struct setup s = {0};
    struct sibling own = {.dir = data_dir};
    struct siblings all = {&own, 1, -1};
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

enum rc siblings_list_members(struct setup *s, struct siblings *all)
{
    const char *dir = s->options.dir;
    const char *name = s->options.name;
    AUTO(mem_free_at) char *system_dir = os_disk_parent(PLACES_SYSTEM_CONFIG);
    size_t kept = 0;
    if (siblings_list(all, s) != RC_OK)
        return s->err.rc;
    if (*dir || geteuid() == 0) {
        all->v = arena_zalloc(&s->arena, sizeof(*all->v));
        all->n = 1;
        *all->v = (struct sibling){.dir_name = "", .dir = *dir ? dir : NULL};
        if (plan_load(s, *dir ? dir : system_dir, &all->v->plan, &s->err) != RC_OK)
            return s->err.rc;
        name = NULL; /* plan_check_flags explains another name */
    }
    for (size_t i = 0; i < all->n; i++) {
        const struct sibling *b = &all->v[i];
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
