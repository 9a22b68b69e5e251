#include "core/os/account.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/os/nss.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <shadow.h>
#include <stdlib.h>
#include <threads.h>

#define ACCOUNT_BYTES_MAX (64u << 10) /* buffer for the strings of one passwd or shadow entry */
#define GROUP_BYTES_MAX   (4u << 20)  /* large, because a group entry lists all members */
#define DAY_S             86400u

/* Serializes getpwent, whose iteration state is shared by the whole process. */
static mtx_t walk_lock;
static once_flag walk_once = ONCE_FLAG_INIT;

static void init_walk_lock(void)
{
    (void)mtx_init(&walk_lock, mtx_plain);
}

static void walk_begin(void)
{
    call_once(&walk_once, init_walk_lock);
    (void)mtx_lock(&walk_lock);
    setpwent(); /* NOLINT(concurrency-mt-unsafe): walk_lock is held */
}

static void walk_end(void)
{
    endpwent(); /* NOLINT(concurrency-mt-unsafe): walk_lock is held */
    (void)mtx_unlock(&walk_lock);
}

/* Look up an account by name, or by uid if `name` is NULL. */
static enum rc find(const char *name, uid_t uid, struct os_account *out, struct err *err)
{
    AUTO(mem_free_at) char *room = mem_alloc(ACCOUNT_BYTES_MAX);
    struct passwd entry;
    struct passwd *found = NULL;
    int errnum = name ? getpwnam_r(name, &entry, room, ACCOUNT_BYTES_MAX, &found)
                      : getpwuid_r(uid, &entry, room, ACCOUNT_BYTES_MAX, &found);
    if (errnum != 0)
        return err_set(err, rc_of_errno(errnum), "cannot look up accounts in /etc/passwd: %s",
                       strerrordesc_np(errnum));
    if (!found) {
        const char *hint = err ? nss_account_hint() : "";
        return name ? err_set(err, RC_NOT_FOUND, "there is no account %s%s", name, hint)
                    : err_set(err, RC_NOT_FOUND, "no account has the uid %u%s", uid, hint);
    }
    *out = (struct os_account){entry.pw_uid, entry.pw_gid, mem_strdup(entry.pw_name),
                               mem_strdup(entry.pw_dir ? entry.pw_dir : ""),
                               mem_strdup(entry.pw_shell ? entry.pw_shell : "")};
    return RC_OK;
}

enum rc os_account_find(const char *name, struct os_account *out, struct err *err)
{
    return find(name, 0, out, err);
}

enum rc os_account_find_uid(uid_t uid, struct os_account *out, struct err *err)
{
    return find(NULL, uid, out, err);
}

void os_account_fini(struct os_account *a)
{
    free(a->name);
    free(a->home);
    free(a->shell);
    *a = (struct os_account){0};
}

size_t os_account_groups(const struct os_account *a, gid_t *out, size_t max)
{
    int n = (int)max;
    return getgrouplist(a->name, a->gid, out, &n) < 0 ? 0 : (size_t)n;
}

uint64_t os_account_expiry_s(const struct os_account *a)
{
    AUTO(mem_free_at) char *room = mem_alloc(ACCOUNT_BYTES_MAX);
    struct spwd entry;
    struct spwd *found = NULL;
    if (getspnam_r(a->name, &entry, room, ACCOUNT_BYTES_MAX, &found) != 0 || !found ||
        found->sp_expire < 0)
        return 0;
    return found->sp_expire > 0 ? (uint64_t)found->sp_expire * DAY_S : 1;
}

void os_account_names(struct buf *out)
{
    walk_begin();
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): walk_lock is held */
    for (const struct passwd *entry; (entry = getpwent());)
        buf_append(out, entry->pw_name, strlen(entry->pw_name) + 1);
    walk_end();
}

/* Look up a group by name, or by gid if `name` is NULL. The strings of *out are stored in `room`,
 * which must have GROUP_BYTES_MAX bytes. */
static enum rc find_group(const char *name, gid_t gid, char *room, struct group *out)
{
    struct group *found = NULL;
    errno = name ? getgrnam_r(name, out, room, GROUP_BYTES_MAX, &found)
                 : getgrgid_r(gid, out, room, GROUP_BYTES_MAX, &found);
    if (found)
        return RC_OK;
    return errno != 0 ? rc_of_errno(errno) : RC_NOT_FOUND;
}

enum rc os_group_name(gid_t gid, char **name)
{
    AUTO(mem_free_at) char *room = mem_alloc(GROUP_BYTES_MAX);
    struct group group;
    enum rc rc = find_group(NULL, gid, room, &group);
    if (rc == RC_OK)
        *name = mem_strdup(group.gr_name);
    return rc;
}

bool os_group_is_absent(const char *name)
{
    AUTO(mem_free_at) char *room = mem_alloc(GROUP_BYTES_MAX);
    return find_group(name, 0, room, &(struct group){0}) == RC_NOT_FOUND;
}

bool os_group_is_private(gid_t gid, uid_t owner, uid_t user)
{
    AUTO(mem_free_at) char *room = mem_alloc(GROUP_BYTES_MAX);
    AUTO(os_account_fini) struct os_account a = {0};
    struct group group;
    if (find_group(NULL, gid, room, &group) != RC_OK || find(NULL, owner, &a, NULL) != RC_OK)
        return false;
    must(a.name);
    bool has_member = group.gr_mem[0] != NULL;
    bool is_shared = has_member && (strcmp(group.gr_mem[0], a.name) != 0 || group.gr_mem[1]);
    walk_begin();
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): walk_lock is held */
    for (const struct passwd *entry; !is_shared && (entry = getpwent());) {
        has_member = has_member || entry->pw_gid == gid;
        is_shared = entry->pw_gid == gid && entry->pw_uid != user;
    }
    walk_end();
    return has_member && !is_shared;
}
