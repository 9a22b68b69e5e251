#include "ssh/privsep/account_files.h"

#include "core/os/clock.h"
#include "ssh/config/budget.h"
#include "ssh/policy/login.h"
#include "ssh/privsep/monitor.h"
#include "ssh/privsep/privileges.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define UNREST_LOOKS 3u /* read a file after this many polls even if it keeps changing */
#define PAUSE_MS     20
/* Key files of at least this total size, in bytes, are reread at login only if they have changed.
 * Smaller ones are reread for every login. */
#define LARGE (256u << 10)

/* The state while calling stat(2) on a set of files to detect changes. `stamp` accumulates a hash
 * of their metadata. */
struct look {
    uint64_t stamp;
    struct sshconf_budget *budget; /* CPU time limit, or NULL */
    bool avoids_links;
    bool is_incomplete; /* stopped early, at a symlink or at the CPU time limit */
};

static struct sshconf_budget budget_of(unsigned ms)
{
    return (struct sshconf_budget){(uint64_t)ms * NS_PER_MS, PERMIT_WILDCARD_FILES_MAX};
}

/* Stat a path without following symlinks. Return false if the caller must use stat(2) instead. For
 * a missing or inaccessible path, return true and leave *out unchanged. */
static bool stat_without_links(const char *path, struct stat *out)
{
    struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_NO_SYMLINKS};
    int fd = (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof(how));
    if (fd < 0)
        return errno == ENOENT || errno == ENOTDIR || errno == EACCES;
    (void)fstat(fd, out);
    close(fd);
    return true;
}

/* Hash each file's metadata into l->stamp. `paths` is a sequence of NUL-terminated strings. */
static void stat_paths(struct look *l, struct slice paths)
{
    for (; paths.n > 0 && !l->is_incomplete;
         paths = slice_skip(paths, strlen((const char *)paths.p) + 1)) {
        struct stat st = {0};
        if (l->avoids_links) {
            l->is_incomplete = !stat_without_links((const char *)paths.p, &st);
        } else {
            (void)stat((const char *)paths.p, &st);
            l->is_incomplete = !sshconf_budget_charge(l->budget);
        }
        const uint64_t facts[] = {st.st_dev, st.st_ino, (uint64_t)st.st_size,
                                  (uint64_t)st.st_ctim.tv_sec, (uint64_t)st.st_ctim.tv_nsec};
        for (size_t i = 0; i < ARRAY_LEN(facts); i++)
            l->stamp = (l->stamp ^ facts[i]) * 0x100000001b3u + 1;
    }
}

static void stat_record(struct look *l, struct slice record)
{
    AUTO(buf_fini) struct buf paths = {0};
    sshconf_budget_resume(l->budget);
    sshconf_files_paths(record, l->budget, &paths);
    l->is_incomplete = !sshconf_budget_charge(l->budget);
    stat_paths(l, buf_slice(&paths));
}

static struct slice own_record(const struct account_files *r)
{
    return slice_of(r->files.read.record.p, r->own_bytes);
}

/* Hash the metadata of an account's files into *stamp. Return false if a symlink or the CPU time
 * limit stopped the check. The account's own files are checked with its user ID, because root must
 * not follow a user's symlinks and may not have access to a home on NFS. */
static bool stamp_account(const struct account_files *r, struct look own, uint64_t *stamp)
{
    if (privileges_borrow(&r->account, NULL) == RC_OK)
        stat_record(&own, own_record(r));
    privileges_return();
    if (own.is_incomplete)
        return false;
    struct look roots = {own.stamp};
    stat_paths(&roots, SLICE_LIT("/etc/passwd\0/etc/group\0/etc/shadow\0"));
    stat_record(&roots, slice_skip(buf_slice(&r->files.read.record), r->own_bytes));
    *stamp = roots.stamp;
    return true;
}

static bool stamp_within_budget(struct account_files *r, uint64_t *stamp)
{
    struct sshconf_budget budget = budget_of(ACCOUNT_FILES_POLL_MS);
    bool is_complete = stamp_account(r, (struct look){.budget = &budget}, stamp);
    r->paths_ns += budget.used_ns;
    return is_complete;
}

/* Record `stamp`, the latest hash of the files' metadata. Return true if the files should be read
 * now: either they changed and have stayed the same since the last poll, or they changed in
 * UNREST_LOOKS polls in a row. The hash is always computed before the read, so no change is
 * missed. */
static bool is_due(struct tracked_files *files, uint64_t stamp)
{
    bool rests = stamp == files->stamp;
    bool due = rests ? files->changing_polls > 0 : files->changing_polls + 1 >= UNREST_LOOKS;
    files->stamp = stamp;
    files->changing_polls = rests ? 0 : files->changing_polls + 1;
    return due;
}

/* Replace *kept with `now`, taking ownership. Return true if the contents differ. */
static bool replace(struct buf *kept, struct buf now)
{
    bool differs = !slice_eq(buf_slice(kept), buf_slice(&now));
    buf_fini(kept);
    *kept = now;
    return differs;
}

void account_files_fini(struct account_files *r)
{
    permit_account_fini(&r->account);
    buf_fini(&r->encoded);
    sshconf_files_fini(&r->files.read);
    *r = (struct account_files){0};
}

bool tracked_files_are_due(struct tracked_files *files)
{
    struct look l = {0};
    stat_record(&l, buf_slice(&files->read.record));
    return is_due(files, l.stamp);
}

bool account_files_is_due(struct account_files *r)
{
    uint64_t stamp;
    return !stamp_within_budget(r, &stamp) || is_due(&r->files, stamp);
}

bool account_files_try_poll(struct account_files *r, bool *due)
{
    uint64_t stamp;
    if (sshconf_files_have_pattern(own_record(r)) ||
        !stamp_account(r, (struct look){.avoids_links = true}, &stamp))
        return false;
    *due = is_due(&r->files, stamp);
    return true;
}

bool account_files_is_fresh(struct account_files *r)
{
    uint64_t stamp;
    return r->files.read.record.n >= LARGE && r->files.changing_polls == 0 &&
           stamp_within_budget(r, &stamp) && r->files.stamp == stamp;
}

static enum rc find_account(const char *name, struct permit_account *out, struct err *err)
{
    enum rc rc = permit_account_find(name, out, err);
    if (rc != RC_OK)
        return rc;
    if (strcmp(out->name, name) != 0) /* some directory services match names case-insensitively */
        return err_set(err, RC_NOT_FOUND, "there is no account %s", name);
    if (getuid() != 0 && out->uid != getuid())
        return err_set(err, RC_NOT_FOUND,
                       "this hub serves only the account that started it, not %s", name);
    return RC_OK;
}

static struct buf read_files(struct account_files *r, const struct sshconf_server *server)
{
    const struct permit_account *account = &r->account;
    struct sshconf_budget budget = budget_of(ACCOUNT_FILES_PATHS_MS);
    AUTO(sshconf_files_fini) struct sshconf_files roots = {0};
    AUTO(sshconf_files_fini) struct sshconf_files own = {.budget = &budget};
    if (privileges_borrow(account, NULL) == RC_OK)
        permit_account_read(account, server, PERMIT_FILES_OWN, &own);
    privileges_return();
    permit_account_read(account, server, PERMIT_FILES_ROOT, &roots);
    r->own_bytes = own.record.n;
    r->paths_ns += budget.used_ns;
    struct buf record = own.record;
    own.record = (struct buf){0};
    buf_append_slice(&record, buf_slice(&roots.record));
    return record;
}

bool account_files_refresh(struct account_files *r, const char *name,
                           const struct sshconf_server *server, struct err *err)
{
    AUTO(permit_account_fini) struct permit_account found = {0};
    enum rc rc = find_account(name, &found, err);
    if (rc == RC_NOT_FOUND || (rc != RC_OK && !r->account.name)) {
        bool existed = r->account.name != NULL;
        account_files_fini(r);
        return existed;
    }
    if (rc == RC_OK) {
        struct permit_account old = r->account;
        r->account = found;
        found = old;
    }
    struct buf record = read_files(r, server);
    /* For a login, the files are read at once, even if someone is still writing them. If they have
     * shrunk, they may be half written, so pause and read them again. */
    if (record.n < r->files.read.record.n) {
        poll(NULL, 0, PAUSE_MS);
        replace(&record, read_files(r, server));
    }
    struct buf encoded = {0};
    permit_account_encode(&r->account, &encoded);
    bool changed = replace(&r->encoded, encoded);
    return replace(&r->files.read.record, record) || changed;
}

static bool forwards(const struct permit_login *login)
{
    return !login->options.no_port_forwarding;
}

struct search {
    struct account_files *account_files;
    const atomic_bool *cancel;
    uint64_t looked_ns;
    enum forwarder_search result;
};

/* Called during the search for a key of the account that is allowed port forwarding. Return true if
 * the search must stop, because it was canceled or the account's files have changed. Nothing else
 * polls these files during the search, and removing a key must take effect promptly. */
static bool is_canceled(void *arg)
{
    struct search *s = arg;
    if (atomic_load(s->cancel)) {
        s->result = SEARCH_CANCELED;
    } else if (os_clock_now_ns() - s->looked_ns >= (uint64_t)MONITOR_POLL_MS * NS_PER_MS) {
        s->result =
            account_files_is_due(s->account_files) ? SEARCH_FILES_CHANGED : SEARCH_NOT_FOUND;
        s->looked_ns = os_clock_now_ns();
    }
    return s->result != SEARCH_NOT_FOUND;
}

enum forwarder_search account_files_find_forwarder(struct account_files *r,
                                                   const struct sshconf_server *server,
                                                   const struct sshconf_connection *from,
                                                   const atomic_bool *cancel)
{
    struct search s = {r, cancel, os_clock_now_ns()};
    struct sshconf_files files = {.record = r->files.read.record, .replays = true};
    struct permit_keys *keys = permit_keys_new(server, &r->account, &files);
    files.record = (struct buf){0}; /* it was borrowed */
    sshconf_files_fini(&files);
    struct permit_attempt attempt = {.address = from->address,
                                     .local_address = from->local_address,
                                     .local_port = from->local_port,
                                     .now_s = (uint64_t)time(NULL)};
    bool found =
        permit_keys_any(keys, &attempt, &(struct permit_search){forwards, is_canceled, &s});
    permit_keys_free(keys);
    return found ? SEARCH_FOUND : s.result;
}
