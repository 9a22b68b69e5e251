#include "keeper/follow.h"

#include "base/mem.h"
#include "keeper/message.h"
#include "keeper/privileges.h"
#include "permit/login.h"
#include "ssh/wire.h"

#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define UNREST_LOOKS 3u  /* a file that does not come to rest is read all the same */
#define REREAD_LOOKS 32u /* for what stat does not show: directory services, directories' modes */
#define PAUSE_MS     20
#define LARGE                                                                                      \
    (256u << 10) /* bytes of an account's files that are not read again for each login             \
                  */

struct followed {
    struct list link;
    struct permit_account account;
    struct buf encoded;
    struct follow_files files;
    size_t own_bytes;  /* the part of their record that was read with its rights */
    uint64_t read_at;  /* in looks */
    bool uses_sockets; /* some key was found to be allowed to, and nothing has changed since */
};

/* paths: each with a zero behind it. */
static uint64_t stamp_of(struct slice paths, uint64_t stamp)
{
    for (; paths.n > 0; paths = slice_skip(paths, strlen((const char *)paths.p) + 1)) {
        struct stat st = {0};
        (void)stat((const char *)paths.p, &st);
        const uint64_t facts[] = {st.st_dev, st.st_ino, (uint64_t)st.st_size,
                                  (uint64_t)st.st_ctim.tv_sec, (uint64_t)st.st_ctim.tv_nsec};
        for (size_t i = 0; i < ARRAY_LEN(facts); i++)
            stamp = (stamp ^ facts[i]) * 0x100000001b3u + 1;
    }
    return stamp;
}

static uint64_t stamp_of_record(struct slice record, uint64_t stamp)
{
    AUTO(buf_fini) struct buf paths = {0};
    sshconf_files_paths(record, &paths);
    return stamp_of(buf_slice(&paths), stamp);
}

static uint64_t stamp_of_users(void)
{
    return stamp_of(SLICE_LIT("/etc/passwd\0/etc/group\0/etc/shadow\0"), 0);
}

/* Root must not follow a user's links, and cannot look into a home on NFS. */
static uint64_t stamp_of_account(const struct followed *a, uint64_t stamp)
{
    struct slice record = buf_slice(&a->files.read.record);
    if (privileges_borrow(&a->account, NULL) == RC_OK)
        stamp = stamp_of_record(slice_of(record.p, a->own_bytes), stamp);
    privileges_return();
    return stamp_of_record(slice_skip(record, a->own_bytes), stamp);
}

/* The stamp is always older than the reading, so no change can fall between the two. */
static bool is_due(struct follow_files *files, uint64_t stamp)
{
    bool rests = stamp == files->stamp;
    bool due = rests ? files->unrest > 0 : files->unrest + 1 >= UNREST_LOOKS;
    files->stamp = stamp;
    files->unrest = rests ? 0 : files->unrest + 1;
    return due;
}

/* Takes over `now`. Does it differ? */
static bool replace(struct buf *kept, struct buf now)
{
    bool differs = !slice_eq(buf_slice(kept), buf_slice(&now));
    buf_fini(kept);
    *kept = now;
    return differs;
}

static void tell(struct follow *f, const struct followed *a)
{
    if (f->news.n == 0)
        buf_append_u8(&f->news, false);
    message_wr_name(&f->news, a->account.name);
    ssh_wr_string(&f->news, buf_slice(&a->encoded));
    ssh_wr_string(&f->news, buf_slice(&a->files.read.record));
}

static void drop(struct followed *a)
{
    list_remove(&a->link);
    permit_account_fini(&a->account);
    buf_fini(&a->encoded);
    sshconf_files_fini(&a->files.read);
    free(a);
}

static enum rc find_account(const char *name, struct permit_account *out, struct err *err)
{
    enum rc rc = permit_account_find(name, out, err);
    if (rc != RC_OK)
        return rc;
    if (strcmp(out->name, name) != 0) /* some directory services ignore the case */
        return err_set(err, RC_NOT_FOUND, "there is no account %s", name);
    if (getuid() != 0 && out->uid != getuid())
        return err_set(err, RC_NOT_FOUND,
                       "this hub serves only the account that has started it, not %s", name);
    return RC_OK;
}

static struct buf read_files(const struct follow *f, const struct permit_account *account,
                             size_t *own_bytes)
{
    AUTO(sshconf_files_fini) struct sshconf_files roots = {0};
    struct sshconf_files own = {0};
    if (privileges_borrow(account, NULL) == RC_OK)
        permit_account_read(account, f->server, PERMIT_FILES_OWN, &own);
    privileges_return();
    permit_account_read(account, f->server, PERMIT_FILES_ROOT, &roots);
    *own_bytes = own.record.n;
    buf_append_slice(&own.record, buf_slice(&roots.record));
    return own.record;
}

static void read_account(struct follow *f, struct followed *a, bool tell_anyway)
{
    struct buf encoded = {0};
    struct buf record = read_files(f, &a->account, &a->own_bytes);
    /* A login does not wait for files to rest. One that has shrunk may be in the midst of it. */
    if (record.n < a->files.read.record.n && !f->has_paused) {
        f->has_paused = true;
        poll(NULL, 0, PAUSE_MS);
        replace(&record, read_files(f, &a->account, &a->own_bytes));
    }
    permit_account_encode(&a->account, &encoded);
    bool changed = replace(&a->encoded, encoded);
    if (replace(&a->files.read.record, record) || changed || tell_anyway) {
        a->uses_sockets = false;
        tell(f, a);
    }
    a->read_at = f->looks;
}

/* While a directory service fails, an account stays what it was. */
static void refresh(struct follow *f, struct followed *a, bool tell_anyway, struct err *err)
{
    AUTO(permit_account_fini) struct permit_account found = {0};
    enum rc rc = find_account(a->account.name, &found, err);
    if (rc == RC_NOT_FOUND) {
        buf_clear(&a->encoded);
        tell(f, a);
        drop(a);
        return;
    }
    if (rc == RC_OK) {
        struct permit_account old = a->account;
        a->account = found;
        found = old;
    }
    read_account(f, a, tell_anyway);
}

enum rc follow_read_config(const struct keeper_options *opt, struct sshconf_files *files,
                           struct keeper_config *out, struct err *err)
{
    struct keeper_config config = {0};
    enum rc rc = sshconf_server_read(&opt->args, files, &config.server, err);
    if (rc == RC_OK && opt->policy)
        rc = permit_policy_read(files, opt->policy, &config.policy, err);
    if (rc == RC_OK)
        *out = config;
    else
        sshconf_server_free(config.server);
    return rc;
}

static void read_config(struct follow *f, bool tell_anyway)
{
    struct sshconf_files files = {0};
    struct keeper_config config;
    if (follow_read_config(f->opt, &files, &config, &(struct err){0}) == RC_OK) {
        sshconf_server_free(f->server);
        f->server = config.server;
        permit_policy_fini(&config.policy);
    }
    if (!replace(&f->files.read.record, files.record) && !tell_anyway)
        return;
    buf_append_u8(&f->news, true);
    ssh_wr_string(&f->news, buf_slice(&f->files.read.record));
    list_each (link, &f->accounts)
        refresh(f, CONTAINER_OF(link, struct followed, link), true, NULL);
}

void follow_init(struct follow *f, const struct keeper_options *opt)
{
    *f = (struct follow){.opt = opt};
    list_init(&f->accounts);
    follow_reload(f);
}

void follow_fini(struct follow *f)
{
    list_each (link, &f->accounts)
        drop(CONTAINER_OF(link, struct followed, link));
    sshconf_server_free(f->server);
    sshconf_files_fini(&f->files.read);
}

void follow_reload(struct follow *f)
{
    read_config(f, true);
}

void follow_look(struct follow *f)
{
    struct followed *oldest = NULL;
    f->looks++;
    f->has_paused = false;
    if (is_due(&f->files, stamp_of_record(buf_slice(&f->files.read.record), 0)))
        read_config(f, false);
    uint64_t users = stamp_of_users();
    list_each (link, &f->accounts) {
        struct followed *a = CONTAINER_OF(link, struct followed, link);
        if (is_due(&a->files, stamp_of_account(a, users)))
            refresh(f, a, false, NULL);
        else if (a->files.unrest == 0 && (!oldest || a->read_at < oldest->read_at))
            oldest = a;
    }
    if (oldest && f->looks - oldest->read_at >= REREAD_LOOKS)
        refresh(f, oldest, false, NULL);
}

static struct followed *find(const struct follow *f, const char *name)
{
    list_each (link, &f->accounts) {
        struct followed *a = CONTAINER_OF(link, struct followed, link);
        if (strcmp(a->account.name, name) == 0)
            return a;
    }
    return NULL;
}

/* Any stranger can name an account, and all other logins wait while its files are read. */
static bool is_fresh(const struct follow *f, const struct followed *a)
{
    return a->files.read.record.n >= LARGE && f->looks - a->read_at < REREAD_LOOKS &&
           a->files.unrest == 0 && a->files.stamp == stamp_of_account(a, stamp_of_users());
}

void follow_look_up(struct follow *f, const char *name, struct err *err)
{
    struct followed *a = find(f, name);
    if (a) {
        if (!is_fresh(f, a))
            refresh(f, a, false, err);
        return;
    }
    a = mem_zalloc(sizeof(*a));
    list_add_tail(&f->accounts, &a->link);
    if (find_account(name, &a->account, err) == RC_OK)
        read_account(f, a, true);
    else
        drop(a);
}

void follow_forget(struct follow *f, const char *name)
{
    struct followed *a = find(f, name);
    if (a)
        drop(a);
}

static void note_key(void *arg, struct permit_login *login, const struct permit_refusal *refusal)
{
    struct followed *a = arg;
    if (!refusal && !login->rules.disable_forwarding.value &&
        login->rules.allow_stream_local_forwarding.value)
        a->uses_sockets = true;
}

static void judge(const struct follow *f, struct followed *a, const struct sshconf_connection *from)
{
    struct sshconf_files files = {.record = a->files.read.record, .replays = true};
    struct permit_keys *keys = permit_keys_new(f->server, &a->account, &files);
    struct permit_attempt attempt = {.address = from->address,
                                     .local_address = from->local_address,
                                     .local_port = from->local_port,
                                     .now_s = (uint64_t)time(NULL)};
    permit_keys_walk(keys, &attempt, note_key, a);
    permit_keys_free(keys);
}

/* Else a hub that was taken over would simply ask for root's sockets. */
const struct permit_account *follow_account(struct follow *f, const struct keeper_socket *asked,
                                            struct err *err)
{
    struct followed *a = find(f, asked->account);
    if (a && !a->uses_sockets)
        judge(f, a, &asked->from);
    if (a && a->uses_sockets)
        return &a->account;
    err_set(err, RC_PERMISSION, "no key of %s may forward to sockets", asked->account);
    return NULL;
}
