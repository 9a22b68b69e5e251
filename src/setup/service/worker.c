#include "setup/service/worker.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/cli/environment.h"
#include "core/os/atomic_file.h"
#include "core/os/lock.h"
#include "core/os/notify.h"
#include "core/os/random.h"
#include "core/x509/template.h"
#include "net/io/blocking.h"
#include "setup/command/separate.h"
#include "setup/profile/copy.h"
#include "setup/profile/places.h"
#include "setup/profile/renew.h"
#include "setup/service/worker_ssh.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <grp.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

/* The copies are in the working directory of both processes, at the paths of their originals. That
 * directory has a random name, and only root can list its parent. */
#define COPIES       "/proc/self/cwd"
#define SCRATCH_NAME "moat-client-XXXXXX"
#define ANSWER_FILE  COPIES "/answer"
#define NOTIFY_FILE  COPIES "/notify"

#define POLL_MS      100u  /* for the worker's report that it is ready */
#define SYNC_MS      500u  /* between comparisons of the directories with their copies */
#define SSH_SYNC_MS  3000u /* the same for root's SSH files */
#define LOCK_WAIT_MS 5000u /* for a client directory, at the worker's start and end */
#define WALK_FDS     16

struct mirror {
    const char *dir;
    const char *copy;
    uint64_t dir_hash, copy_hash; /* of the files, when they were last equal */
};

struct worker {
    struct setup *s;
    const struct worker_task *task;
    struct account account;
    const char *home;    /* root's */
    const char *usual;   /* root's default client directory, or NULL */
    const char *dir;     /* the task's, as an absolute path */
    const char *scratch; /* the parent of the working directory */
    const char *copies;  /* the working directory */
    struct mirror mirrors[RENEW_DIRS_MAX];
    size_t mirrors_n;
    uint64_t ssh_due_ns;
    enum rc ssh_rc; /* of the last copy of the SSH files */
    int notify;
    bool is_ready;
    bool has_answered;
    bool failed;
};

struct account worker_account(struct setup *s)
{
    const struct account own = account_for_service(s, WORKER_ACCOUNT);
    return own.uid != 0 ? own : account_for_service(s, "nobody");
}

/* ---- Keeping the copies ---- */

static void report(struct worker *w, const struct err *problem)
{
    fprintf(stderr, "moat: %s\n", problem->text);
    w->failed = true;
}

/* An account that owns a part of the path could make it lead to any of root's files. */
static bool is_roots(const char *path)
{
    return account_check_path(&(struct account){0}, path, NULL) == RC_OK;
}

static void read_original(const struct mirror *m, struct profile_files *out)
{
    if (is_roots(m->dir))
        profile_files_read(out, m->dir, is_roots);
    else
        out->hash = UINT64_MAX; /* 0 would equal the hash of a mirror that was never copied */
}

static void read_copy(const struct worker *w, const struct mirror *m, struct profile_files *out)
{
    account_enter(&w->account);
    profile_files_read(out, m->copy, NULL);
    account_leave(&w->account);
}

/* Root's ssh_config may name other keys for other hosts, which the next worker would get. */
static bool needs_other_keys(struct profile_settings s, const struct profile_settings *members,
                             struct arena *arena)
{
    struct worker_ssh ssh = {0};
    worker_ssh_find(&ssh, &s, arena);
    size_t before = ssh.keys.n;
    s.endpoints = members->endpoints;
    s.endpoints_n = members->endpoints_n;
    worker_ssh_find(&ssh, &s, arena);
    return ssh.keys.n > before;
}

static enum rc accept_changes(const struct mirror *m, const struct profile_files *own,
                              const struct profile_files *changed, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct profile_settings s;
    struct profile_settings members;
    if (!profile_files_settings(own, &arena, &s) ||
        !profile_files_settings(changed, &arena, &members))
        return err_set(err, RC_CORRUPT,
                       "cannot update %s: its " PROFILE_SETTINGS_FILE " or the worker's copy is "
                       "damaged. To see the cause, run `moat join --renew` as root",
                       m->dir);
    if (account_check_path(&(struct account){0}, m->dir, err) != RC_OK)
        return err->rc;
    bool refused = needs_other_keys(s, &members, &arena);
    enum rc rc = profile_copy_accept(m->dir, own, changed, refused ? NULL : &members, err);
    if (rc != RC_OK || !refused)
        return rc;
    return err_set(err, RC_PERMISSION,
                   "cannot update the endpoints in %s: a new member needs another of root's SSH "
                   "keys. Check `moat ctl member list`, and then run `moat join --renew` as root",
                   m->dir);
}

static enum rc refresh_copy(const struct worker *w, struct mirror *m, struct err *err)
{
    AUTO(profile_files_fini) struct profile_files own = {0};
    AUTO(profile_files_fini) struct profile_files copy = {0};
    read_original(m, &own);
    account_enter(&w->account);
    enum rc rc = profile_copy_write(&own, m->copy, COPIES, err);
    account_leave(&w->account);
    read_copy(w, m, &copy);
    m->dir_hash = own.hash;
    m->copy_hash = copy.hash;
    return rc;
}

static bool has_changed(const struct worker *w, const struct mirror *m)
{
    AUTO(profile_files_fini) struct profile_files own = {0};
    AUTO(profile_files_fini) struct profile_files copy = {0};
    read_original(m, &own);
    read_copy(w, m, &copy);
    return own.hash != m->dir_hash || copy.hash != m->copy_hash;
}

/* If both have changed, the original wins, and the worker's next renewal repeats its change.
 * Returns true if another process has changed the original. */
static bool synchronize(struct worker *w, struct mirror *m, unsigned wait_ms)
{
    AUTO(fd_close_at) int dir_lock = -1;
    AUTO(fd_close_at) int copy_lock = -1;
    AUTO(profile_files_fini) struct profile_files own = {0};
    AUTO(profile_files_fini) struct profile_files copy = {0};
    struct err why = {0};
    if (!has_changed(w, m))
        return false;
    account_enter(&w->account);
    enum rc rc = lock_take_dir(m->copy, LOCK_NO_WAIT, &copy_lock, &(struct err){0});
    account_leave(&w->account);
    if (rc == RC_LOCKED || lock_take_dir(m->dir, wait_ms, &dir_lock, &why) == RC_LOCKED) {
        if (why.rc != RC_OK && wait_ms != LOCK_NO_WAIT)
            report(w, &why);
        return false;
    }
    read_original(m, &own);
    read_copy(w, m, &copy);
    bool is_outdated = own.hash != m->dir_hash;
    if (!is_outdated && (dir_lock < 0 || accept_changes(m, &own, &copy, &why) != RC_OK))
        report(w, &why);
    if (refresh_copy(w, m, &why) != RC_OK)
        report(w, &why);
    return is_outdated;
}

static enum rc copy_ssh_files(const struct worker *w, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct worker_ssh ssh = {0};
    for (const struct mirror *m = w->mirrors; m < w->mirrors + w->mirrors_n; m++) {
        AUTO(profile_fini) struct profile p = {0};
        if (is_roots(m->dir) && profile_read(&p, m->dir, NULL) == RC_OK)
            worker_ssh_find(&ssh, &p.settings, &arena);
    }
    return worker_ssh_copy(&ssh, &w->account, COPIES, w->home, err);
}

static void take_answer(struct worker *w)
{
    AUTO(buf_fini) struct buf answer = {0};
    if (!w->task->ask || w->has_answered)
        return;
    account_enter(&w->account);
    w->has_answered = profile_copy_read_file(ANSWER_FILE, &answer);
    account_leave(&w->account);
    if (w->has_answered)
        w->task->store(buf_slice(&answer));
}

static void synchronize_all(struct worker *w, unsigned wait_ms)
{
    struct err why = {0};
    bool has_new_settings = false;
    for (size_t i = 0; i < w->mirrors_n; i++)
        has_new_settings |= synchronize(w, &w->mirrors[i], wait_ms);
    if (!has_new_settings && blocking_now_ns() < w->ssh_due_ns)
        return;
    enum rc rc = copy_ssh_files(w, &why);
    if (rc != RC_OK && rc != w->ssh_rc)
        report(w, &why);
    w->ssh_rc = rc;
    w->ssh_due_ns = blocking_deadline(SSH_SYNC_MS);
}

/* ---- Preparing ---- */

static void list_dirs(struct worker *w)
{
    struct setup *s = w->s;
    AUTO(pki_list_fini) struct pki_list dirs = {0};
    AUTO(mem_free_at) char *usual = places_client_dir();
    AUTO(mem_free_at) char *given = w->task->dir ? places_absolute(w->task->dir) : NULL;
    const char *home = environment_get("HOME");
    struct account root = {.home = "/root"};
    (void)!account_look_up(s, "0", &root, NULL);
    w->home = setup_text(s, "%s", home && *home == '/' ? home : root.home);
    w->usual = usual ? setup_text(s, "%s", usual) : NULL;
    w->dir = given ? setup_text(s, "%s", given) : NULL;
    struct err why = {0};
    if (!given && w->task->uses_all && renew_list_dirs(&dirs, &why) != RC_OK)
        report(w, &why);
    if (dirs.n == 0 && (given || usual))
        pki_list_add(&dirs, 0, slice_str(given ? given : usual));
    for (size_t i = 0; i < dirs.n; i++) {
        /* A copy's path must not lead out of the working directory. */
        const char *dir = dirs.v[i].text;
        AUTO(mem_free_at) char *real = strstr(dir, "/..") ? realpath(dir, NULL) : mem_strdup(dir);
        if (!real)
            continue;
        if (account_check_path(&(struct account){0}, real, &why) == RC_PERMISSION) {
            fprintf(stderr, "moat: cannot use %s as root's client directory: %s\n", real, why.text);
            w->failed = true;
        }
        struct mirror *m = &w->mirrors[w->mirrors_n++];
        *m = (struct mirror){setup_text(s, "%s", real), setup_text(s, COPIES "%s", real)};
        w->usual = usual && strcmp(dir, usual) == 0 ? m->dir : w->usual;
        w->dir = given ? m->dir : NULL;
    }
}

/* A unit's own directory does not fill up with /tmp, and nothing deletes old files in it. The
 * variable can also be inherited from a service whose directory the account cannot enter. */
static const char *make_scratch(struct setup *s)
{
    const char *own = getenv("RUNTIME_DIRECTORY"); /* NOLINT(concurrency-mt-unsafe): one thread */
    struct stat st;
    bool is_usable = own && is_roots(own) && stat(own, &st) == 0 && (st.st_mode & S_IXOTH);
    const char *made = is_usable ? mkdtemp(setup_text(s, "%s/" SCRATCH_NAME, own)) : NULL;
    return made ? made : mkdtemp(setup_text(s, "/tmp/" SCRATCH_NAME));
}

/* The account creates its directory itself, because a service has no CAP_CHOWN. Root gives up its
 * groups, because it must access the copies with only the account's rights. */
static enum rc enter_scratch(struct worker *w)
{
    const struct sockaddr_un address = {AF_UNIX, NOTIFY_FILE};
    uint64_t name[2];
    os_random(name, sizeof(name));
    w->notify = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    w->scratch = make_scratch(w->s);
    bool done = w->scratch && setgroups(0, NULL) == 0 && chmod(w->scratch, S_ISVTX | 0733) == 0;
    if (w->scratch)
        w->copies = setup_text(w->s, "%s/%016" PRIx64 "%016" PRIx64, w->scratch, name[0], name[1]);
    account_enter(&w->account);
    done = done && mkdir(w->copies, 0711) == 0 && chdir(w->copies) == 0 &&
           bind(w->notify, (const void *)&address, sizeof(address)) == 0;
    account_leave(&w->account);
    if (done && chmod(w->scratch, 0711) == 0)
        return RC_OK;
    return err_set(&w->s->err, rc_of_errno(errno),
                   "cannot create a directory in %s for the account %s: %s",
                   w->scratch ? w->scratch : "/tmp", w->account.name, strerrordesc_np(errno));
}

static enum rc make_copies(struct worker *w)
{
    enum rc rc = RC_OK;
    account_enter(&w->account);
    for (size_t i = 0; rc == RC_OK && i < w->mirrors_n; i++)
        rc = atomic_file_make_dir(w->mirrors[i].copy, &w->s->err);
    account_leave(&w->account);
    if (rc == RC_OK)
        synchronize_all(w, LOCK_WAIT_MS);
    return rc;
}

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st;
    (void)kind;
    (void)at;
    (void)remove(path);
    return 0;
}

static void remove_scratch(const struct worker *w)
{
    account_enter(&w->account);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): one thread */
    (void)nftw(w->copies, remove_entry, WALK_FDS, FTW_DEPTH | FTW_PHYS);
    account_leave(&w->account);
    (void)rmdir(w->copies);
    (void)rmdir(w->scratch);
}

/* ---- Running ---- */

static int work(const struct worker *w)
{
    struct setup *s = w->s;
    const struct worker_task *task = w->task;
    AUTO(buf_fini) struct buf answer = {0};
    /* NOLINTBEGIN(concurrency-mt-unsafe): one thread */
    (void)setenv("HOME", setup_text(s, COPIES "%s", w->home), 1);
    (void)setenv("NOTIFY_SOCKET", NOTIFY_FILE, 1);
    if (w->usual)
        (void)setenv("MOAT_CLIENT_DIR", setup_text(s, COPIES "%s", w->usual), 1);
    /* NOLINTEND(concurrency-mt-unsafe) */
    (void)prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L);
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && w->mirrors_n > 1 && i < w->mirrors_n; i++)
        if (!w->usual || strcmp(w->mirrors[i].dir, w->usual) != 0)
            rc = renew_remember(w->mirrors[i].copy, &s->err);
    if (rc == RC_OK && task->ask) {
        task->ask(&answer);
        rc = atomic_file_write(ANSWER_FILE, buf_slice(&answer), ATOMIC_FILE_SECRET, &s->err);
    }
    if (rc != RC_OK)
        return setup_end(s, rc);
    int status = task->run(w->dir ? setup_text(s, COPIES "%s", w->dir) : NULL, task->arg);
    setup_free(s);
    return status;
}

/* systemd accepts other requests on its socket too, so only the readiness is passed on. */
static void pass_readiness(struct worker *w)
{
    char byte;
    if (recv(w->notify, &byte, 1, 0) < 0 || w->is_ready)
        return;
    (void)!notify_send(NOTIFY_READY);
    w->is_ready = true;
}

static int supervise(struct worker *w, struct supervisor *v)
{
    uint64_t due_ns = blocking_deadline(SYNC_MS);
    while (separate_supervise(v, w->is_ready ? SYNC_MS : POLL_MS)) {
        pass_readiness(w);
        if (blocking_now_ns() < due_ns)
            continue;
        synchronize_all(w, LOCK_NO_WAIT);
        take_answer(w);
        due_ns = blocking_deadline(SYNC_MS);
    }
    synchronize_all(w, LOCK_WAIT_MS);
    take_answer(w);
    return v->status != 0 ? v->status : w->failed;
}

int worker_run(struct setup *s, const struct worker_task *task)
{
    struct worker w = {s, task, worker_account(s)};
    struct supervisor v;
    if (w.account.uid == 0)
        return setup_end(s, err_set(&s->err, RC_PERMISSION,
                                    "cannot switch to the account " WORKER_ACCOUNT
                                    " or nobody: one of them must exist, and a service needs "
                                    "CAP_SETUID and CAP_SETGID, without PrivateUsers="));
    (void)umask(022); /* for new files in a client directory, which are all public */
    list_dirs(&w);
    enum rc rc = enter_scratch(&w);
    if (rc == RC_OK)
        rc = make_copies(&w);
    const struct separate_options opt = {.dir = ".", .hidden = COPIES};
    pid_t child = rc == RC_OK ? separate_fork(&v, &w.account, &opt) : -1;
    if (child == 0)
        return work(&w);
    if (child < 0 && rc == RC_OK)
        rc = err_set(&s->err, rc_of_errno(errno), "cannot start a process of the account %s: %s",
                     w.account.name, strerrordesc_np(errno));
    int status = child > 0 ? supervise(&w, &v) : 1;
    if (w.scratch)
        remove_scratch(&w);
    if (rc != RC_OK)
        return setup_end(s, rc);
    setup_free(s);
    return status;
}
