/* Any user can start a process that is named etcd, with any flags. So root examines another user's
 * process with that user's access to files, and suggests only commands that run as that user. */
#include "core/base/mem.h"
#include "doctor/machine/inner.h"

#include <grp.h>
#include <stdlib.h>
#include <sys/fsuid.h>
#include <unistd.h>

#define ACCOUNT_MAX 256

bool stranger_runs(const struct program *p)
{
    const struct origin *o = &p->origin;
    char account[ACCOUNT_MAX];
    if (!o->pid || o->uid == 0 || o->uid == geteuid() || (o->unit && !o->user_unit))
        return false;
    origin_account(o, account, sizeof(account));
    return strcmp(account, "moat") != 0 && strcmp(account, "etcd") != 0;
}

static char *as_account(const struct origin *o, const char *fix)
{
    char account[ACCOUNT_MAX];
    origin_account(o, account, sizeof(account));
    AUTO(mem_free_at) char *command = edit_shell("sh -c %s", fix);
    AUTO(mem_free_at) char *user = edit_shell("%s", account);
    AUTO(mem_free_at) char *runtime = mem_printf("XDG_RUNTIME_DIR=/run/user/%u ", (unsigned)o->uid);
    return mem_printf("%ssetpriv --reuid %s --regid %u --clear-groups %s",
                      o->user_unit ? runtime : "", user, (unsigned)o->groups[0], command);
}

/* Unlike seteuid, setfsuid keeps root's right to look into the process's directory in /proc. */
void stranger_examine(struct scan *s, const struct program *p,
                      void (*examine)(struct scan *s, const struct program *p))
{
    const struct origin *o = &p->origin;
    size_t first = s->report->n;
    if (geteuid() != 0 || !stranger_runs(p)) {
        examine(s, p);
        return;
    }
    int count = getgroups(0, NULL);
    AUTO(mem_free_at) gid_t *groups = mem_calloc((size_t)count + 1, sizeof(*groups));
    count = getgroups(count, groups);
    bool regrouped = count >= 0 && setgroups(o->group_count, o->groups) == 0;
    (void)setfsgid(o->groups[0]);
    (void)setfsuid(o->uid);
    examine(s, p);
    (void)setfsuid(0);
    (void)setfsgid(getegid());
    if (regrouped)
        (void)!setgroups((size_t)count, groups);
    for (size_t i = first; i < s->report->n; i++) {
        char *fix = s->report->v[i].fix;
        if (!edit_is_command(fix))
            continue;
        s->report->v[i].fix = as_account(o, fix);
        free(fix);
    }
}
