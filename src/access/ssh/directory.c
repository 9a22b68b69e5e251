#include "access/ssh/directory.h"

#include "access/ssh/inner.h"
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/os/dir_names.h"
#include "core/os/lock.h"
#include "ssh/config/words.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define MARK "# %s: " PERMIT_GENERATED_MARK

struct writing {
    const struct access_ssh_rights *rights;
    const char *path;
    int dir; /* locked */
    struct atomic_file_set files;
    struct access_ssh_written result;
    struct err *err;
};

static void writing_fini(struct writing *w)
{
    atomic_file_set_fini(&w->files);
    access_ssh_written_fini(&w->result);
    fd_close_at(&w->dir);
}

static enum rc fail(const struct writing *w, const char *verb, const char *path)
{
    int errnum = errno;
    return err_set(w->err, rc_of_errno(errnum), "cannot %s %s: %s", verb, path,
                   strerrordesc_np(errnum));
}

static void record(struct writing *w, const char *name, enum access_ssh_action action)
{
    struct access_ssh_written *r = &w->result;
    r->changes = sshconf_grow(&r->arena, r->changes, r->n, sizeof(*r->changes));
    r->changes[r->n++] =
        (struct access_ssh_change){arena_string(&r->arena, slice_str(name)), action};
}

/* ---- The directory ---- */

/* The server reads authorized_keys with the account's permissions, so the directories are not
 * private. */
static enum rc open_dir(struct writing *w)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/", w->path);
    for (char *slash = path; (slash = strchr(slash + 1, '/'));) {
        *slash = '\0';
        if (access(path, F_OK) != 0 && mkdir(path, 0755) != 0 && errno != EEXIST)
            return fail(w, "create the directory", path);
        *slash = '/';
    }
    w->dir = open(w->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (w->dir < 0)
        return fail(w, "open the directory", w->path);
    return lock_take(w->dir, w->path, LOCK_EXCLUSIVE, LOCK_TURN_MS, w->err);
}

/* sshd_config can quote spaces, but its parsers disagree about the other characters. */
static enum rc check_server_dir(const char *path, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    if (!strpbrk(path, "\"'\\*?[") && !text_hidden(slice_str(path)))
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "sshd_config cannot name the directory %s; choose a path without quotes, "
                   "backslashes, wildcards and invisible characters",
                   text_quote(slice_str(path), quoted));
}

static enum rc prepare_dir(struct writing *w, const char *server_dir)
{
    enum rc rc = check_server_dir(server_dir ? server_dir : w->path, w->err);
    if (rc == RC_OK)
        rc = open_dir(w);
    if (rc != RC_OK)
        return rc;
    AUTO(mem_free_at) char *path = server_dir ? mem_strdup(server_dir) : realpath(w->path, NULL);
    if (!path)
        return fail(w, "resolve the path", w->path);
    for (size_t n = strlen(path); n > 1 && path[n - 1] == '/'; n--)
        path[n - 1] = '\0';
    w->result.server_dir = arena_string(&w->result.arena, slice_str(path));
    return check_server_dir(path, w->err);
}

/* ---- Its files ---- */

/* Append the contents of a generated file. Returns RC_NOT_FOUND if there is no file, and RC_EXISTS
 * if something else has the name. */
static enum rc read_generated(const struct writing *w, const char *name, struct buf *text,
                              struct err *err)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", w->path, name);
    AUTO(mem_free_at) char *mark = mem_printf(MARK, name);
    struct stat st;
    if (lstat(path, &st) != 0)
        return errno == ENOENT ? RC_NOT_FOUND : fail(w, "read", path);
    enum rc rc =
        S_ISREG(st.st_mode) ? sshconf_files_read(&files, path, NULL, text, err) : RC_EXISTS;
    if (rc == RC_OK && !slice_has_prefix(text_trim_blanks(buf_slice(text)), slice_str(mark)))
        return RC_EXISTS;
    return rc;
}

/* Write the temporary file, unless the file is up to date. */
static enum rc stage(struct writing *w, const char *name, struct buf *body)
{
    AUTO(buf_fini) struct buf old = {0};
    AUTO(buf_fini) struct buf text = {0};
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", w->path, name);
    buf_printf(&text, MARK " Edit the access file instead.\n", name);
    buf_append_slice(&text, buf_slice(body));
    buf_clear(body);
    enum rc rc = read_generated(w, name, &old, w->err);
    if (rc == RC_EXISTS)
        return err_set(w->err, rc,
                       "refusing to replace %s, because \"moat access ssh\" did not write it; move "
                       "it away, or choose another directory with --out",
                       path);
    if (rc != RC_OK && rc != RC_NOT_FOUND)
        return rc;
    if (slice_eq(buf_slice(&old), buf_slice(&text))) {
        record(w, name, ACCESS_SSH_UNCHANGED);
        return RC_OK;
    }
    record(w, name, rc == RC_OK ? ACCESS_SSH_UPDATED : ACCESS_SSH_CREATED);
    return atomic_file_set_add(&w->files, path, buf_slice(&text), ATOMIC_FILE_PUBLIC, w->err);
}

/* sshd with the hub's settings would lock out all other keys, and a hub would lose its policy. */
static enum rc check_server(const struct writing *w)
{
    AUTO(buf_fini) struct buf old = {0};
    enum rc rc = read_generated(w, ACCESS_SSH_CONFIG, &old, w->err);
    if (rc != RC_OK) /* stage reports the problem, if there is one */
        return RC_OK;
    bool was_sshd = old.p && memmem(old.p, old.n, ACCESS_SSH_SSHD_END, strlen(ACCESS_SSH_SSHD_END));
    if (was_sshd == (w->rights->server == ACCESS_SSH_SSHD))
        return RC_OK;
    return err_set(w->err, RC_EXISTS,
                   "%s has the files for %s; choose another directory with --out, or delete "
                   "its " ACCESS_SSH_CONFIG " if that server no longer includes it",
                   w->path, was_sshd ? "sshd" : "the hub");
}

static enum rc stage_all(struct writing *w)
{
    const struct access_ssh_rights *r = w->rights;
    AUTO(buf_fini) struct buf body = {0};
    AUTO(buf_fini) struct buf origins = {0};
    access_ssh_generate_config(r, w->result.server_dir, &body);
    enum rc rc = stage(w, ACCESS_SSH_CONFIG, &body);
    if (rc == RC_OK && r->server == ACCESS_SSH_HUB) {
        access_ssh_generate_policy(r, &body, &origins);
        rc = stage(w, ACCESS_SSH_POLICY, &body);
    }
    for (size_t i = 0; rc == RC_OK && i < r->accounts_n; i++) {
        AUTO(mem_free_at) char *name = mem_printf("%s" ACCESS_SSH_KEYS_SUFFIX, r->accounts[i].name);
        access_ssh_generate_keys(r, &r->accounts[i], &body);
        rc = stage(w, name, &body);
    }
    return rc;
}

static int find_account(const void *name, const void *account)
{
    return slice_cmp(*(const struct slice *)name,
                     slice_str(((const struct access_ssh_account *)account)->name));
}

/* Return true for the name of a generated file that the access file no longer needs. */
static bool is_obsolete(const struct access_ssh_rights *r, const char *name)
{
    struct slice account = slice_str(name);
    if (!slice_has_suffix(account, SLICE_LIT(ACCESS_SSH_KEYS_SUFFIX)))
        return r->server != ACCESS_SSH_HUB && strcmp(name, ACCESS_SSH_POLICY) == 0;
    account.n -= strlen(ACCESS_SSH_KEYS_SUFFIX);
    return !bsearch(&account, r->accounts, r->accounts_n, sizeof(*r->accounts), find_account);
}

static enum rc find_obsolete(struct writing *w)
{
    AUTO(dir_names_fini) struct dir_names names = dir_names_read_at(w->dir, ".");
    if (names.rc != RC_OK)
        return fail(w, "list the directory", w->path);
    for (size_t i = 0; i < names.n; i++) {
        AUTO(buf_fini) struct buf text = {0};
        if (!is_obsolete(w->rights, names.v[i]))
            continue;
        enum rc rc = read_generated(w, names.v[i], &text, w->err);
        if (rc == RC_OK)
            record(w, names.v[i], ACCESS_SSH_REMOVED);
        else if (rc != RC_EXISTS && rc != RC_NOT_FOUND)
            return rc;
        else if (rc == RC_EXISTS && strcmp(names.v[i], ACCESS_SSH_POLICY) != 0)
            record(w, names.v[i], ACCESS_SSH_FOREIGN);
    }
    return RC_OK;
}

static enum rc remove_obsolete(const struct writing *w)
{
    for (size_t i = 0; i < w->result.n; i++) {
        const struct access_ssh_change *c = &w->result.changes[i];
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", w->path, c->name);
        if (c->action == ACCESS_SSH_REMOVED && unlink(path) != 0)
            return fail(w, "remove", path);
    }
    return fsync(w->dir) == 0 ? RC_OK : fail(w, "sync the directory", w->path);
}

enum rc access_ssh_write(const struct access_ssh_rights *r, const char *dir, const char *server_dir,
                         struct access_ssh_written *out, struct err *err)
{
    AUTO(writing_fini) struct writing w = {r, dir, .dir = -1, .err = err};
    enum rc rc = prepare_dir(&w, server_dir);
    if (rc == RC_OK)
        rc = check_server(&w);
    if (rc == RC_OK)
        rc = stage_all(&w);
    if (rc == RC_OK)
        rc = find_obsolete(&w);
    if (rc == RC_OK)
        rc = remove_obsolete(&w);
    if (rc == RC_OK)
        rc = atomic_file_set_commit(&w.files, err);
    if (rc != RC_OK)
        return rc;
    *out = w.result;
    w.result = (struct access_ssh_written){0};
    return RC_OK;
}

void access_ssh_written_fini(struct access_ssh_written *w)
{
    arena_fini(&w->arena);
    *w = (struct access_ssh_written){0};
}
