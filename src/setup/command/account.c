#include "setup/command/account.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/os/account.h"
#include "core/os/atomic_file.h"
#include "setup/command/setup.h"
#include "setup/profile/places.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LINKS_MAX 40 /* in one path, as in Linux */

enum rc account_look_up(struct setup *s, const char *name, struct account *out, struct err *err)
{
    AUTO(os_account_fini) struct os_account a = {0};
    size_t digits = strspn(name, "0123456789");
    enum rc rc = os_account_find(name, &a, err);
    if (rc != RC_OK && digits > 0 && digits < 10 && !name[digits])
        rc = os_account_find_uid((uid_t)strtoul(name, NULL, 10), &a, err);
    if (rc == RC_OK)
        *out = (struct account){a.uid, a.gid, setup_text(s, "%s", a.name),
                                setup_text(s, "%s", a.home)};
    return rc;
}

bool account_can_enter(const struct account *a)
{
    if (geteuid() != 0 || setegid(a->gid) != 0)
        return false;
    bool can = seteuid(a->uid) == 0;
    must(seteuid(0) == 0 && setegid(getgid()) == 0);
    return can;
}

struct account account_for_service(struct setup *s, const char *name)
{
    struct account a;
    return account_look_up(s, name, &a, NULL) == RC_OK && account_can_enter(&a)
               ? a
               : (struct account){0};
}

struct account account_owning(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0 ? account_of(&st) : (struct account){0};
}

struct account account_of(const struct stat *st)
{
    struct account a = {.uid = st->st_uid, .gid = st->st_gid};
    return account_can_enter(&a) ? a : (struct account){0};
}

/* In a user namespace, the machine's root appears as another account, which owns "/". */
static bool is_administrator(uid_t uid)
{
    const char *sudo = getenv("SUDO_UID"); /* NOLINT(concurrency-mt-unsafe): one thread */
    struct stat top;
    return uid == 0 || (stat("/", &top) == 0 && uid == top.st_uid) ||
           (sudo && uid == strtoul(sudo, NULL, 10));
}

/* The walk starts at "/", so the first part that another account owns is in a directory that this
 * account does not own, and cannot be hidden. */
enum rc account_check_path(const struct account *owner, const char *path, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(mem_free_at) char *absolute = places_absolute(path);
    struct slice rest = slice_str(absolute);
    const char *dir = "";
    for (unsigned links = 0; rest.n > 0;) {
        const char *name = arena_string(&arena, slice_take_until(&rest, '/'));
        const char *part = *name ? arena_printf(&arena, "%s/%s", dir, name) : "/";
        char target[PATH_MAX] = "";
        struct stat st;
        if (lstat(part, &st) != 0 ||
            (S_ISLNK(st.st_mode) && readlink(part, target, sizeof(target) - 1) < 0))
            return err_set(err, rc_of_errno(errno), "cannot examine %s: %s", part,
                           strerrordesc_np(errno));
        if (st.st_uid != owner->uid && !is_administrator(st.st_uid))
            return err_set(err, RC_PERMISSION,
                           "the data belongs to user %u, but user %u owns %s, and could redirect "
                           "this command to other files: give both the same owner with `chown -h`, "
                           "or move the data",
                           (unsigned)owner->uid, (unsigned)st.st_uid, part);
        if (*target && ++links > LINKS_MAX)
            return err_set(err, RC_LIMIT, "%s has too many symbolic links", path);
        if (*target)
            rest = slice_str(arena_printf(&arena, "%s/%s", target, arena_string(&arena, rest)));
        dir = *target == '/' ? "" : *target || !*name ? dir : part;
    }
    return RC_OK;
}

void account_enter(const struct account *a)
{
    must(a->uid == 0 || (setegid(a->gid) == 0 && seteuid(a->uid) == 0));
}

void account_leave(const struct account *a)
{
    must(a->uid == 0 || (seteuid(0) == 0 && setegid(getgid()) == 0));
}

enum rc account_make_dir(const struct account *a, const char *path, struct err *err)
{
    enum rc rc = atomic_file_make_dir(path, err);
    if (rc != RC_OK || a->uid == 0 || chown(path, a->uid, a->gid) == 0)
        return rc;
    rc = rc_of_errno(errno);
    return err_set(err, rc, "cannot give %s to the account %s: %s", path, a->name, rc_text(rc));
}
