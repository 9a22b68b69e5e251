#include "cmd/setup/siblings.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "setup/profile/places.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

void siblings_open(struct siblings *all, struct setup *s)
{
    struct dirent **names;
    *all = (struct siblings){.lock = -1};
    if (geteuid() == 0 || *flag_string(&s->cli->flags, "dir"))
        return;
    AUTO(mem_free_at) char *state = places_state_dir();
    if (!state || atomic_file_make_dir(state, NULL) != RC_OK) /* node_open reports the cause */
        return;
    all->lock = open(state, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (all->lock >= 0)
        (void)flock(all->lock, LOCK_EX);
    int count = scandir(state, &names, NULL, alphasort);
    if (count < 0)
        return;
    all->v = arena_zalloc(&s->arena, (size_t)count * sizeof(*all->v));
    for (int i = 0; i < count; i++) {
        struct sibling *next = &all->v[all->n];
        next->dir_name = setup_text(s, "%s", names[i]->d_name);
        free(names[i]);
        const char *dir = setup_text(s, "%s/%s", state, next->dir_name);
        if (*next->dir_name != '.' && plan_load(s, dir, &next->plan, NULL) == RC_OK &&
            next->plan.step != PLAN_NONE)
            all->n++;
    }
    free(names);
}

void siblings_close(struct siblings *all)
{
    if (all->lock >= 0)
        close(all->lock);
    all->lock = -1;
}

const struct sibling *siblings_find(const struct siblings *all, const char *invitation)
{
    for (size_t i = 0; i < all->n; i++)
        if (strcmp(all->v[i].plan.invitation, invitation) == 0)
            return &all->v[i];
    return NULL;
}
