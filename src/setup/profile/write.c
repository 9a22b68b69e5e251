/* write - creates and updates the client directory.
 *
 * Root may write into a directory that another account owns. Files are therefore created relative
 * to the open directory, and symbolic links in it are replaced, not followed. */
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/os/disk.h"
#include "core/os/lock.h"
#include "core/x509/chain.h"
#include "pki/trust/bundle.h"
#include "pki/trust/route_files.h"
#include "setup/profile/inner.h"
#include "setup/profile/places.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIRECTORY_FLAGS (O_RDONLY | O_DIRECTORY | O_CLOEXEC)
#define LOCK_WAIT_MS    5000

struct locked_dir {
    const char *path;
    int fd;
    struct stat st;
};

static enum rc failed(const char *dir, const char *name, struct err *err)
{
    char text[128];
    int error = errno;
    return err_set(err, error == EEXIST ? RC_IO : rc_of_errno(error), "cannot write %s%s%s: %s",
                   dir, *name ? "/" : "", name, strerror_r(error, text, sizeof(text)));
}

/* This takes over fd, which may be the -1 of a failed call. */
static enum rc lock_open_dir(struct locked_dir *d, const char *path, int fd, struct err *err)
{
    *d = (struct locked_dir){.path = path, .fd = fd};
    if (d->fd < 0 || fstat(d->fd, &d->st) != 0)
        return failed(path, "", err);
    return lock_take(d->fd, path, LOCK_EXCLUSIVE, LOCK_WAIT_MS, err);
}

static enum rc lock_dir(struct locked_dir *d, const char *path, struct err *err)
{
    return lock_open_dir(d, path, open(path, DIRECTORY_FLAGS), err);
}

static void unlock_dir(struct locked_dir *d)
{
    if (d->fd >= 0)
        close(d->fd);
}

/* A replaced file keeps its owner and mode, because an operator may have given a group access. */
static bool set_access(const struct locked_dir *d, const struct new_file *f, int fd)
{
    struct stat old;
    bool exists = fstatat(d->fd, f->name, &old, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(old.st_mode);
    const struct stat *owner = exists ? &old : &d->st;
    bool same_owner = fchown(fd, owner->st_uid, owner->st_gid) == 0;
    bool exposed = exists && (old.st_mode & 0007) && !(f->mode & 0007);
    return fchmod(fd, exists && same_owner && !exposed ? old.st_mode & 0666 : f->mode) == 0;
}

static enum rc write_part(const struct locked_dir *d, const struct new_file *f, struct err *err)
{
    AUTO(mem_free_at) char *part = mem_printf("%s.part", f->name);
    unlinkat(d->fd, part, 0);
    int fd = openat(d->fd, part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool ok =
        fd >= 0 && set_access(d, f, fd) && fd_write_all(fd, f->bytes) == RC_OK && fsync(fd) == 0;
    enum rc rc = ok ? RC_OK : failed(d->path, f->name, err);
    if (fd >= 0)
        close(fd);
    return rc;
}

/* All files are written before the first is renamed, so a full disk changes none. */
static enum rc replace_files(const struct locked_dir *d, const struct new_file *files, size_t n,
                             struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < n; i++)
        rc = write_part(d, &files[i], err);
    for (size_t i = 0; i < n; i++) {
        AUTO(mem_free_at) char *part = mem_printf("%s.part", files[i].name);
        if (rc == RC_OK && !atomic_file_commit(d->fd, part, files[i].name))
            rc = failed(d->path, files[i].name, err);
        if (rc != RC_OK)
            unlinkat(d->fd, part, 0);
    }
    return rc;
}

static enum rc store_route(const struct locked_dir *d, struct slice offer, struct err *err)
{
    struct route_files files = {0};
    enum rc rc = route_files_plan(d->path, offer, &files, err);
    for (const struct route_file *f = files.v; f < files.v + files.n && rc == RC_OK; f++) {
        if (f->text)
            rc = replace_files(d, &(struct new_file){f->name, slice_str(f->text), 0644}, 1, err);
        else
            unlinkat(d->fd, f->name, 0);
    }
    arena_fini(&files.arena);
    return rc;
}

/* Checks */

static bool trusts_same_ca(const char *dir, struct slice servers)
{
    AUTO(buf_fini) struct buf text = {0};
    AUTO(pki_chain_fini) struct pki_chain old = {0};
    AUTO(pki_chain_fini) struct pki_chain now = {0};
    bool same = false;
    if (servers.n == 0 || profile_read_file(dir, PROFILE_SERVERS_FILE, &text, NULL) != RC_OK ||
        pki_chain_read(buf_slice(&text), &old, NULL) != RC_OK ||
        pki_chain_read(servers, &now, NULL) != RC_OK)
        return false;
    for (size_t i = 0; i < old.n; i++) {
        struct pki_key *key = pki_cert_key(old.v[i]);
        for (size_t j = 0; key && j < now.n; j++)
            same |= pki_cert_matches_key(now.v[j], key);
        pki_key_free(key);
    }
    return same;
}

static enum rc occupied(const char *dir, enum rc rc, const char *reason, struct err *err)
{
    return err_set(err, rc, "cannot use %s as the client directory: %s", dir, reason);
}

static enum rc check_no_strangers(const char *dir, const struct profile_contents *c,
                                  struct err *err)
{
    const struct new_file files[] = {{PROFILE_CERT_FILE, c->cert, 0},
                                     {PROFILE_KEY_FILE, c->key, 0},
                                     {PROFILE_SERVERS_FILE, c->servers, 0},
                                     {PROFILE_SSH_KEY_FILE, c->ssh_key, 0},
                                     {TRUST_FILE, c->trust, 0}};
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        AUTO(secret_buf_fini) struct buf text = {0};
        enum rc rc = profile_read_file(dir, files[i].name, &text, NULL);
        if (rc == RC_NOT_FOUND || (rc == RC_OK && slice_eq(buf_slice(&text), files[i].bytes)))
            continue;
        AUTO(mem_free_at) char *why = mem_printf("it already contains a file %s", files[i].name);
        return occupied(dir, RC_EXISTS, why, err);
    }
    return RC_OK;
}

static enum rc check_contents(const char *dir, const struct profile_contents *c, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct profile_settings *now = &c->settings;
    struct profile_settings old;
    struct err why = {0};
    enum rc rc = profile_read_settings(dir, &arena, &old, &why);
    if (rc == RC_NOT_FOUND)
        return check_no_strangers(dir, c, err);
    if (rc != RC_OK)
        return occupied(dir, RC_EXISTS, why.text, err);
    bool same_id = now->cluster && *now->cluster && strcmp(now->cluster, old.cluster) == 0;
    if (!same_id && !trusts_same_ca(dir, c->servers)) {
        AUTO(mem_free_at)
        char *text = mem_printf("it belongs to another cluster, at %s", old.endpoints[0].p);
        return occupied(dir, RC_FOREIGN, text, err);
    }
    if (c->replace_user || (now->user && strcmp(now->user, old.user) == 0))
        return RC_OK;
    AUTO(mem_free_at) char *text = mem_printf("it holds the key of the user \"%s\"", old.user);
    return occupied(dir, RC_EXISTS, text, err);
}

/* Check the directory itself or, if it does not exist, its nearest parent that does. */
static enum rc check_writable(const char *dir, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/", dir);
    while (access(path, W_OK | X_OK) != 0) {
        if (errno != ENOENT || strlen(path) <= 1)
            return failed(dir, "", err);
        path[strlen(path) - 1] = '\0';
        char *slash = strrchr(path, '/');
        if (!slash)
            return failed(dir, "", err);
        slash[1] = '\0';
    }
    return RC_OK;
}

enum rc profile_check(const char *dir, const struct profile_contents *c, struct err *err)
{
    AUTO(mem_free_at) char *path = places_absolute(dir);
    enum rc rc = check_contents(path, c, err);
    return rc == RC_OK ? check_writable(path, err) : rc;
}

/* Creation */

/* Open a directory in dir, and follow only root's symbolic links. The link is read through its
 * descriptor, because the account may be able to replace it. Sets errno to ELOOP for other links.
 */
static int open_below(int dir, const char *name)
{
    char target[PATH_MAX] = "";
    struct stat st;
    int fd = -1;
    int entry = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (entry < 0)
        return -1;
    if (fstat(entry, &st) != 0 || !S_ISLNK(st.st_mode))
        fd = openat(entry, ".", DIRECTORY_FLAGS);
    else if (st.st_uid != 0)
        errno = ELOOP;
    else if (readlinkat(entry, "", target, sizeof(target) - 1) > 0)
        fd = openat(dir, target, DIRECTORY_FLAGS);
    int error = errno;
    close(entry);
    errno = error;
    return fd;
}

/* The account must be able to pass through a new parent of its directory, and a parent inside its
 * own directories (such as ~/.config) must be its own. */
static bool admit_to_parent(int above, int dir, const struct profile_contents *c)
{
    struct stat st;
    if (os_disk_count_entries(dir, ".") != 0) /* the account has replaced the directory */
        return true;
    return fstat(above, &st) == 0 &&
           (st.st_uid == c->uid ? fchown(dir, c->uid, c->gid) : fchmod(dir, 0755)) == 0;
}

/* Create and lock another account's directory. That account can change the path at any moment, so
 * each name is looked up once, in the open directory above it. */
static enum rc lock_owned_dir(struct locked_dir *d, const char *dir,
                              const struct profile_contents *c, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/", dir);
    enum rc rc = RC_OK;
    int fd = open("/", DIRECTORY_FLAGS);
    for (char *name = path + 1, *slash; rc == RC_OK && (slash = strchr(name, '/'));
         name = slash + 1) {
        if (slash == name)
            continue;
        *slash = '\0';
        bool made = mkdirat(fd, name, 0700) == 0;
        int next = made || errno == EEXIST ? open_below(fd, name) : -1;
        if (made && next >= 0)
            (void)fsync(fd);
        if (next < 0 && errno == ELOOP)
            rc = err_set(err, RC_PERMISSION,
                         "cannot write %s: %s is a symbolic link that root does not own; pass "
                         "the real path to --dir",
                         dir, path);
        else if (next < 0 || (made && slash[1] && !admit_to_parent(fd, next, c)))
            rc = failed(path, "", err);
        close(fd);
        fd = next;
        *slash = '/';
    }
    d->fd = fd;
    return rc == RC_OK ? lock_open_dir(d, dir, fd, err) : rc;
}

static enum rc give_dir(struct locked_dir *d, const struct profile_contents *c, struct err *err)
{
    if (d->st.st_uid == c->uid)
        return RC_OK;
    if (os_disk_count_entries(d->fd, ".") != 0)
        return err_set(err, RC_EXISTS,
                       "cannot give %s to another account: the directory is not empty; pass a new "
                       "directory to --dir",
                       d->path);
    if (fchown(d->fd, c->uid, c->gid) != 0 || fstat(d->fd, &d->st) != 0)
        return failed(d->path, "", err);
    return RC_OK;
}

/* Refuse settings that could not be read back. */
static enum rc format_checked(const struct profile_settings *s, struct buf *out, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct profile_settings again;
    struct err why = {0};
    profile_format(s, out);
    if (profile_parse(buf_slice(out), &arena, &again, &why) != RC_OK)
        return err_set(err, RC_INVALID, "cannot write %s: %s", PROFILE_SETTINGS_FILE, why.text);
    return RC_OK;
}

enum rc profile_write(const char *dir, const struct profile_contents *c, struct err *err)
{
    AUTO(mem_free_at) char *path = places_absolute(dir);
    AUTO(buf_fini) struct buf text = {0};
    AUTO(unlock_dir) struct locked_dir d = {.fd = -1};
    enum rc rc = format_checked(&c->settings, &text, err);
    if (rc == RC_OK && !c->owned)
        rc = atomic_file_make_dir(path, err);
    if (rc == RC_OK)
        rc = c->owned ? lock_owned_dir(&d, path, c, err) : lock_dir(&d, path, err);
    if (rc == RC_OK)
        rc = check_contents(path, c, err);
    if (rc == RC_OK && c->owned)
        rc = give_dir(&d, c, err);
    /* client.yaml comes first: it tells a repeated call whose files the others are. */
    const struct new_file files[] = {{PROFILE_SETTINGS_FILE, buf_slice(&text), 0644},
                                     {PROFILE_SERVERS_FILE, c->servers, 0644},
                                     {PROFILE_KEY_FILE, c->key, 0600},
                                     {PROFILE_CERT_FILE, c->cert, 0644},
                                     {TRUST_FILE, c->trust, 0644}};
    const struct new_file ssh[] = {files[0], {PROFILE_SSH_KEY_FILE, c->ssh_key, 0600}};
    if (rc == RC_OK && c->ssh_key.n > 0)
        rc = replace_files(&d, ssh, ARRAY_LEN(ssh), err);
    bool unpinned = c->trust.n == 0;
    if (rc == RC_OK)
        rc = replace_files(&d, files, ARRAY_LEN(files) - unpinned, err);
    if (rc == RC_OK && unpinned)
        unlinkat(d.fd, TRUST_FILE, 0);
    return rc == RC_OK ? store_route(&d, c->route, err) : rc;
}

/* Updates */

enum rc profile_replace_files(const char *dir, const struct new_file *files, size_t n,
                              struct err *err)
{
    AUTO(unlock_dir) struct locked_dir d = {dir, open(dir, DIRECTORY_FLAGS)};
    if (d.fd < 0 || fstat(d.fd, &d.st) != 0)
        return failed(dir, "", err);
    return replace_files(&d, files, n, err);
}

enum rc profile_delete(const char *dir, struct err *err)
{
    static const char *const files[] = {
        PROFILE_LISTEN_FILE,  ROUTE_CERT_FILE,   ROUTE_CA_FILE,         ROUTE_HOSTS_FILE,
        ROUTE_FILE,           PROFILE_CERT_FILE, PROFILE_SERVERS_FILE,  TRUST_FILE,
        PROFILE_SSH_KEY_FILE, PROFILE_KEY_FILE,  PROFILE_REFUSALS_FILE, PROFILE_SETTINGS_FILE};
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, files[i]);
        enum rc rc = unlink(path) == 0 ? RC_OK : rc_of_errno(errno);
        if (rc != RC_OK && rc != RC_NOT_FOUND)
            return err_set(err, rc, "cannot delete %s: %s", path, rc_text(rc));
    }
    (void)rmdir(dir);
    return RC_OK;
}

enum rc profile_set_endpoints(const struct profile *p, const struct slice *v, size_t n,
                              struct err *err)
{
    return profile_set_members(p, v, n, NULL, err);
}

enum rc profile_set_members(const struct profile *p, const struct slice *v, size_t n,
                            const struct url_list *learners, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf before = {0};
    AUTO(buf_fini) struct buf after = {0};
    AUTO(unlock_dir) struct locked_dir d = {.fd = -1};
    struct profile_settings s;
    enum rc rc = lock_dir(&d, p->dir, err);
    if (rc == RC_OK)
        rc = profile_read_settings(p->dir, &arena, &s, err);
    if (rc != RC_OK)
        return rc;
    if (strcmp(s.cluster, p->settings.cluster) != 0)
        return err_set(err, RC_FOREIGN, "%s now belongs to another cluster", p->dir);
    profile_format(&s, &before);
    s.endpoints = v;
    s.endpoints_n = n;
    if (learners) {
        s.learners = learners->v;
        s.learners_n = learners->n;
    }
    rc = format_checked(&s, &after, err);
    if (rc != RC_OK || slice_eq(buf_slice(&before), buf_slice(&after)))
        return rc;
    return replace_files(&d, &(struct new_file){PROFILE_SETTINGS_FILE, buf_slice(&after), 0644}, 1,
                         err);
}

enum rc profile_set_cert(const struct profile *p, struct slice old, struct slice cert,
                         struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    AUTO(unlock_dir) struct locked_dir d = {.fd = -1};
    enum rc rc = lock_dir(&d, p->dir, err);
    if (rc == RC_OK)
        rc = profile_read_file(p->dir, PROFILE_CERT_FILE, &text, err);
    if (rc != RC_OK)
        return rc;
    if (!slice_eq(buf_slice(&text), old))
        return err_set(err, RC_AGAIN, "another process has replaced %s", p->cert);
    return replace_files(&d, &(struct new_file){PROFILE_CERT_FILE, cert, 0644}, 1, err);
}

enum rc profile_set_trust(const struct profile *p, const struct trust_bundle *b, bool approved,
                          struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf servers = {0};
    AUTO(unlock_dir) struct locked_dir d = {.fd = -1};
    struct trust_bundle pin = {0};
    enum rc rc = lock_dir(&d, p->dir, err);
    if (rc == RC_OK && !approved)
        rc = trust_read(p->dir, &arena, &pin, err);
    if (rc == RC_OK && !approved)
        rc = profile_read_file(p->dir, PROFILE_SERVERS_FILE, &servers, err);
    if (rc == RC_OK && !approved)
        rc = trust_check_next(&pin, buf_slice(&servers), b, err);
    /* The pin comes last, so that an interrupted call is repeated. */
    const struct new_file files[] = {{PROFILE_SERVERS_FILE, slice_str(b->servers), 0644},
                                     {TRUST_FILE, slice_str(b->pem), 0644}};
    size_t first = approved || (b->number > pin.number && b->number > 1) ? 0 : 1;
    return rc == RC_OK ? replace_files(&d, files + first, ARRAY_LEN(files) - first, err) : rc;
}

enum rc profile_set_route(const char *dir, struct slice offer, struct err *err)
{
    AUTO(unlock_dir) struct locked_dir d = {.fd = -1};
    enum rc rc = lock_dir(&d, dir, err);
    return rc == RC_OK ? store_route(&d, offer, err) : rc;
}

enum rc profile_use_route(const char *dir, bool use, struct err *err)
{
    AUTO(profile_fini) struct profile p = {0};
    AUTO(buf_fini) struct buf text = {0};
    AUTO(unlock_dir) struct locked_dir d = {.fd = -1};
    if (lock_dir(&d, dir, err) != RC_OK || profile_read(&p, dir, err) != RC_OK)
        return err->rc;
    p.settings.ssh_route = use;
    profile_format(&p.settings, &text);
    return replace_files(&d, &(struct new_file){PROFILE_SETTINGS_FILE, buf_slice(&text), 0644}, 1,
                         err);
}

/* A NULL value keeps the setting. */
static enum rc set_texts(const char *dir, const struct profile_settings *to, struct err *err)
{
    AUTO(profile_fini) struct profile p = {0};
    AUTO(buf_fini) struct buf text = {0};
    AUTO(unlock_dir) struct locked_dir d = {.fd = -1};
    if (lock_dir(&d, dir, err) != RC_OK || profile_read(&p, dir, err) != RC_OK)
        return err->rc;
    p.settings.ssh_url = to->ssh_url ? to->ssh_url : p.settings.ssh_url;
    p.settings.tunnel = to->tunnel ? to->tunnel : p.settings.tunnel;
    p.settings.outbound_url = to->outbound_url ? to->outbound_url : p.settings.outbound_url;
    profile_format(&p.settings, &text);
    return replace_files(&d, &(struct new_file){PROFILE_SETTINGS_FILE, buf_slice(&text), 0644}, 1,
                         err);
}

enum rc profile_set_ssh_url(const char *dir, const char *url, struct err *err)
{
    return set_texts(dir, &(struct profile_settings){.ssh_url = url}, err);
}

enum rc profile_set_outbound_url(const char *dir, const char *url, struct err *err)
{
    return set_texts(dir, &(struct profile_settings){.outbound_url = url}, err);
}

enum rc profile_set_listen(const char *dir, const char *ports, struct err *err)
{
    AUTO(mem_free_at) char *line = mem_printf("%s\n", ports);
    AUTO(unlock_dir) struct locked_dir d = {.fd = -1};
    const struct new_file file = {PROFILE_LISTEN_FILE, slice_str(line), 0644};
    enum rc rc = lock_dir(&d, dir, err);
    return rc == RC_OK ? replace_files(&d, &file, 1, err) : rc;
}

enum rc profile_set_refusals(const char *dir, struct slice text, struct err *err)
{
    AUTO(unlock_dir) struct locked_dir d = {.fd = -1};
    enum rc rc = lock_dir(&d, dir, err);
    return rc == RC_OK
               ? replace_files(&d, &(struct new_file){PROFILE_REFUSALS_FILE, text, 0644}, 1, err)
               : rc;
}

static bool has_changed_since(const char *dir, const char *name, struct timespec t)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
    struct stat st;
    return stat(path, &st) != 0 || st.st_mtim.tv_sec > t.tv_sec ||
           (st.st_mtim.tv_sec == t.tv_sec && st.st_mtim.tv_nsec > t.tv_nsec);
}

void profile_read_refusals(const char *dir, struct buf *out)
{
    AUTO(mem_free_at) char *notes = mem_printf("%s/" PROFILE_REFUSALS_FILE, dir);
    struct stat noted;
    if (stat(notes, &noted) == 0 && !has_changed_since(dir, ROUTE_CERT_FILE, noted.st_mtim) &&
        !has_changed_since(dir, ROUTE_FILE, noted.st_mtim))
        (void)!profile_read_file(dir, PROFILE_REFUSALS_FILE, out, NULL);
}

enum rc profile_set_tunnel(const char *dir, const char *config, struct err *err)
{
    return set_texts(dir, &(struct profile_settings){.tunnel = config}, err);
}

void profile_set_ca_dir(const char *dir, const char *cluster, const char *ca_dir)
{
    AUTO(profile_fini) struct profile p = {0};
    AUTO(buf_fini) struct buf text = {0};
    AUTO(unlock_dir) struct locked_dir d = {.fd = -1};
    if (profile_read(&p, dir, NULL) != RC_OK || lock_dir(&d, p.dir, NULL) != RC_OK ||
        profile_read_settings(p.dir, &p.arena, &p.settings, NULL) != RC_OK ||
        strcmp(p.settings.cluster, cluster) != 0 || strcmp(p.settings.ca_dir, ca_dir) == 0)
        return;
    p.settings.ca_dir = ca_dir;
    if (format_checked(&p.settings, &text, NULL) == RC_OK)
        (void)replace_files(&d, &(struct new_file){PROFILE_SETTINGS_FILE, buf_slice(&text), 0644},
                            1, NULL);
}
