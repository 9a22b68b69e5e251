#include "pki/ca/owner.h"

#include "core/base/mem.h"
#include "core/os/account.h"

#include <stdlib.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define CA_ACCOUNT "moat-ca" /* the account that runs moat-ca.service */
#define NOGROUP    65534

/* Set the supplementary groups of this thread only; the C library's setgroups would change all
 * threads. The call can fail in a user namespace that forbids it. Ignoring that error is safe,
 * because the groups then give no access to other accounts' files. */
static void set_groups(int n, const gid_t *groups)
{
#ifdef SYS_setgroups32
    (void)syscall(SYS_setgroups32, n, groups);
#else
    (void)syscall(SYS_setgroups, n, groups);
#endif
}

/* Return the primary group of the directory's owner. The directory's own group is only a fallback,
 * because it may be root's group. */
static gid_t group_of(const struct stat *dir)
{
    AUTO(os_account_fini) struct os_account a = {0};
    if (os_account_find_uid(dir->st_uid, &a, NULL) == RC_OK)
        return a.gid;
    return dir->st_gid != 0 ? dir->st_gid : NOGROUP;
}

bool ca_owner_is_service(const char *dir)
{
    AUTO(os_account_fini) struct os_account a = {0};
    struct stat st;
    return os_account_find(CA_ACCOUNT, &a, NULL) == RC_OK && stat(dir, &st) == 0 &&
           st.st_uid == a.uid;
}

struct ca_owner ca_owner_enter(const char *dir)
{
    struct stat st;
    /* With an invalid ID, setfsuid only returns the current one. */
    if (geteuid() != 0 || setfsuid((uid_t)-1) != 0 || stat(dir, &st) != 0 || st.st_uid == 0)
        return (struct ca_owner){0};
    int n = getgroups(0, NULL);
    n = n > 0 ? n : 0;
    struct ca_owner o = {.entered = true, .groups = mem_calloc((size_t)n + 1, sizeof(gid_t))};
    o.groups_n = getgroups(n, o.groups);
    o.gid = (gid_t)setfsgid(group_of(&st));
    set_groups(0, NULL);
    (void)setfsuid(st.st_uid);
    return o;
}

void ca_owner_leave(struct ca_owner *o)
{
    if (!o->entered)
        return;
    (void)setfsuid(0);
    (void)setfsgid(o->gid);
    set_groups(o->groups_n > 0 ? o->groups_n : 0, o->groups);
    free(o->groups);
    *o = (struct ca_owner){0};
}

uid_t ca_owner_pause(void)
{
    return (uid_t)setfsuid(geteuid());
}

void ca_owner_resume(const uid_t *paused)
{
    (void)setfsuid(*paused);
}
