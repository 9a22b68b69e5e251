#include "ssh/privsep/privileges.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "ssh/policy/account.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define NOBODY 65534

/* Return false in a user namespace that maps only root (unshare -r). There is then no other user to
 * switch to, and UID 0 is not the real root. */
static bool has_other_users(void)
{
    if (seteuid(NOBODY) != 0)
        return errno != EINVAL;
    must(seteuid(0) == 0);
    return true;
}

struct privileges privileges_choose(void)
{
    static const char *const names[] = {PRIVILEGES_USER, "nobody"};
    if (geteuid() != 0 || !has_other_users())
        return (struct privileges){geteuid(), getegid()};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        char texts[4096];
        struct passwd entry;
        struct passwd *found = NULL;
        getpwnam_r(names[i], &entry, texts, sizeof(texts), &found);
        if (found && found->pw_uid != 0 && found->pw_gid != 0)
            return (struct privileges){found->pw_uid, found->pw_gid};
    }
    return (struct privileges){NOBODY, NOBODY};
}

/* Change the owner of the directory and its files to the hub's user, because the hub may have run
 * as another user before. Change only regular files that belong to the directory's previous owner.
 * That user could have added hard links to other users' files. */
static bool hand_over(const struct privileges *p, int dir)
{
    struct stat before;
    struct dirent **entries = NULL;
    if (fstat(dir, &before) != 0 || fchown(dir, p->uid, p->gid) != 0)
        return false;
    for (int i = scandirat(dir, ".", &entries, NULL, NULL) - 1; i >= 0; i--) {
        struct stat st;
        int file = openat(dir, entries[i]->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        free(entries[i]);
        if (file < 0)
            continue;
        if (fstat(file, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == before.st_uid)
            /* ignore errors: the hub reports them when it opens the file */
            (void)!fchownat(file, "", p->uid, p->gid, AT_EMPTY_PATH);
        close(file);
    }
    free(entries);
    return true;
}

enum rc privileges_open_state(const struct privileges *p, const char *state, int *fd,
                              struct err *err)
{
    AUTO(mem_free_at) char *own = mem_printf("%s/own", state);
    bool made = true;
    for (char *slash = own; made && (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        made = mkdir(own, strchr(slash + 1, '/') ? 0755 : 0700) == 0 || errno == EEXIST;
    }
    made = made && (mkdir(own, 0700) == 0 || errno == EEXIST);
    int dir = made ? open(own, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
    if (dir >= 0 && hand_over(p, dir)) {
        *fd = dir;
        return RC_OK;
    }
    int errnum = errno;
    if (dir >= 0)
        close(dir);
    return err_set(err, rc_of_errno(errnum),
                   "cannot use %s: %s; choose another directory with --state-dir", own,
                   strerrordesc_np(errnum));
}

static enum rc cannot_become(uid_t uid, struct err *err)
{
    return err_set(
        err, RC_PERMISSION,
        "cannot switch to user ID %u: %s; a hub started by root needs CAP_SETUID and CAP_SETGID",
        uid, strerrordesc_np(errno));
}

/* Remove root's variables, which may hold secrets, and the input, which may be root's terminal. */
static void forget_caller(void)
{
    char **kept = environ;
    for (char **variable = environ; *variable; variable++) {
        struct slice name = slice_before(slice_str(*variable), '=');
        if (slice_is(name, "NOTIFY_SOCKET") || slice_is(name, "TZ"))
            *kept++ = *variable;
        else
            secret_wipe(*variable, strlen(*variable));
    }
    *kept = NULL;
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (null < 0)
        return;
    (void)dup2(null, STDIN_FILENO);
    close(null);
}

enum rc privileges_drop(const struct privileges *p, struct err *err)
{
    struct __user_cap_header_struct version = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {0};
    if (p->uid != geteuid())
        forget_caller();
    if (p->uid != geteuid() && (setgroups(0, NULL) != 0 || setresgid(p->gid, p->gid, p->gid) != 0 ||
                                setresuid(p->uid, p->uid, p->uid) != 0))
        return cannot_become(p->uid, err);
    /* Drop all capabilities. Even a non-root user may have some, for example to bind port 22. */
    if (syscall(SYS_capset, &version, none) != 0 || prctl(PR_SET_DUMPABLE, 0L) != 0)
        return err_set(err, RC_PERMISSION, "cannot drop capabilities: %s", strerrordesc_np(errno));
    return RC_OK;
}

/* Use raw system calls, which change the IDs of the calling thread only. The C library's wrappers
 * would change them for all threads. */
#ifdef SYS_setresuid32
#    define FOR_THREAD(call, ...) (syscall(SYS_##call##32, __VA_ARGS__) == 0)
#else
#    define FOR_THREAD(call, ...) (syscall(SYS_##call, __VA_ARGS__) == 0)
#endif
#define UNCHANGED (-1L)

static bool act_as_user(uid_t uid)
{
    return FOR_THREAD(setresuid, UNCHANGED, (long)uid, UNCHANGED);
}

static bool act_as_group(gid_t gid)
{
    return FOR_THREAD(setresgid, UNCHANGED, (long)gid, UNCHANGED);
}

enum rc privileges_borrow(const struct permit_account *a, struct err *err)
{
    if (a->uid == getuid() || (FOR_THREAD(setgroups, a->n_groups, a->gids) &&
                               act_as_group(a->gid) && act_as_user(a->uid)))
        return RC_OK;
    enum rc rc = cannot_become(a->uid, err);
    privileges_return();
    return rc;
}

void privileges_return(void)
{
    if (getuid() != 0)
        return;
    must(act_as_user(0) && act_as_group(getgid()));
    /* Ignore errors. If this call fails, the setgroups call in privileges_borrow failed too, so
     * there is nothing to undo. */
    (void)FOR_THREAD(setgroups, 0L, NULL);
}
