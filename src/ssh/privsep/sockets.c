/* Binds and connects Unix sockets for accounts. The static functions report failure as system calls
 * do: they return -1 or false and set errno. */
#include "ssh/privsep/sockets.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "ssh/privsep/privileges.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#define PATH_BYTES sizeof(((struct sockaddr_un *)0)->sun_path)
#define OLD_RUN    "/var/run/" /* the system's symlink to /run (FHS 3.0, section 5.13) */

struct inode { /* identifies a file; all zero means no file */
    dev_t device;
    ino_t number;
};

struct bound {
    struct list link;
    uint64_t serial;
    struct inode inode;
    /* the owning account, serialized; it is needed to remove the socket even if the account has
     * been deleted */
    struct buf account;
    char path[PATH_BYTES];
};

static int fail(int errnum)
{
    errno = errnum;
    return -1;
}

static struct inode socket_at(int dir, const char *name)
{
    struct stat st;
    if (!name || fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) != 0 ||
        !S_ISSOCK(st.st_mode))
        return (struct inode){0};
    return (struct inode){st.st_dev, st.st_ino};
}

static bool same(struct inode a, struct inode b)
{
    return a.number != 0 && a.number == b.number && a.device == b.device;
}

static bool is_bound(const struct sockets *s, struct inode inode)
{
    list_each (link, &s->bound)
        if (same(CONTAINER_OF(link, struct bound, link)->inode, inode))
            return true;
    return false;
}

static enum rc check_path(const char *path, struct err *err)
{
    if (strlen(path) >= PATH_BYTES)
        return err_set(err, RC_INVALID, "a socket path must be at most %zu bytes long",
                       PATH_BYTES - 1);
    if (path[0] != '/' || strstr(path, "/../"))
        return err_set(err, RC_PERMISSION,
                       "a socket path must be absolute and must not contain \"..\"");
    return RC_OK;
}

static int resolve(const struct sockets *s, const char *path)
{
    struct open_how how = {
        .flags = O_PATH | O_CLOEXEC,
        .resolve = s->opt->args.strict ? RESOLVE_NO_MAGICLINKS : RESOLVE_NO_SYMLINKS,
    };
    if (slice_has_prefix(slice_str(path), SLICE_LIT(OLD_RUN)))
        path += strlen("/var");
    return (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof(how));
}

static const char *name_of(const char *absolute)
{
    return strrchr(absolute, '/') + 1;
}

static int resolve_parent(const struct sockets *s, const char *path)
{
    char parent[PATH_BYTES] = {0};
    memcpy(parent, path, (size_t)(name_of(path) - path));
    return resolve(s, parent);
}

/* Connect to the socket file that `file` refers to. Linux has no connectat or bindat, so use the
 * descriptor's path in /proc/self/fd. */
static int connect_to(int file, int type)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, PATH_BYTES, "/proc/self/fd/%d", file);
    int fd = socket(AF_UNIX, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0)
        return fd;
    fd_close_at(&fd);
    return -1;
}

static int listen_at(int dir, const char *name, mode_t mask)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (snprintf(address.sun_path, PATH_BYTES, "/proc/self/fd/%d/%s", dir, name) >= (int)PATH_BYTES)
        return fail(ENAMETOOLONG);
    umask(mask);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 ||
        (bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0 && listen(fd, SOMAXCONN) == 0))
        return fd;
    fd_close_at(&fd);
    return -1;
}

/* Return true if this is a socket file on which nothing listens. The test connects with a datagram
 * socket, so a live stream listener does not see a connection. */
static bool is_stale(int dir, const char *name)
{
    AUTO(fd_close_at) int file = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (socket_at(file, "").number == 0)
        return false;
    AUTO(fd_close_at) int probe = connect_to(file, SOCK_DGRAM);
    return probe < 0 && errno == ECONNREFUSED;
}

static void explain(int errnum, const char *path, struct err *err)
{
    if (errnum == ELOOP)
        err_set(err, RC_PERMISSION, "the path %s contains a symbolic link; use the real path",
                path);
    else if (errnum == ENOSYS)
        err_set(err, RC_UNSUPPORTED,
                "forwarding Unix sockets requires openat2(2), which is not available on the hub's "
                "system");
    else
        err_set(err, rc_of_errno(errnum), "%s", strerrordesc_np(errnum));
}

static void remove_bound(struct sockets *s, struct bound *b)
{
    AUTO(permit_account_fini) struct permit_account a = {0};
    if (permit_account_decode(buf_slice(&b->account), &a) == RC_OK &&
        privileges_borrow(&a, NULL) == RC_OK) {
        AUTO(fd_close_at) int dir = resolve_parent(s, b->path);
        if (same(socket_at(dir, name_of(b->path)), b->inode))
            unlinkat(dir, name_of(b->path), 0);
    }
    privileges_return();
    s->count--;
    list_remove(&b->link);
    buf_fini(&b->account);
    free(b);
}

void sockets_init(struct sockets *s, const struct monitor_options *opt, pid_t hub)
{
    *s = (struct sockets){.opt = opt, .hub = hub};
    list_init(&s->bound);
}

void sockets_fini(struct sockets *s)
{
    list_each (link, &s->bound)
        remove_bound(s, CONTAINER_OF(link, struct bound, link));
    if (s->opt->control && is_stale(AT_FDCWD, s->opt->control))
        unlink(s->opt->control);
}

static int bind_path(const struct sockets *s, const struct monitor_socket *asked,
                     struct inode control, struct inode *made)
{
    const char *name = name_of(asked->path);
    AUTO(fd_close_at) int dir = resolve_parent(s, asked->path);
    if (dir < 0)
        return -1;
    struct inode old = socket_at(dir, name);
    bool anothers =
        old.number != 0 && !same(old, control) && (s->opt->args.strict || !is_bound(s, old));
    if ((anothers && asked->unlink) || (!s->opt->args.strict && is_stale(dir, name)))
        unlinkat(dir, name, 0);
    int fd = listen_at(dir, name, asked->mask);
    if (fd >= 0)
        *made = socket_at(dir, name);
    return fd;
}

int sockets_bind(struct sockets *s, const struct permit_account *a,
                 const struct monitor_socket *asked, uint64_t serial, struct err *err)
{
    struct inode control = socket_at(AT_FDCWD, s->opt->control);
    struct inode made = {0};
    if (s->count >= MONITOR_SOCKETS_MAX) {
        err_set(err, RC_LIMIT, "the hub has reached its limit of %u published Unix sockets",
                MONITOR_SOCKETS_MAX);
        return -1;
    }
    if (check_path(asked->path, err) != RC_OK || privileges_borrow(a, err) != RC_OK)
        return -1;
    int fd = bind_path(s, asked, control, &made);
    if (fd < 0)
        explain(errno, asked->path, err);
    privileges_return();
    if (fd < 0)
        return -1;
    struct bound *b = mem_alloc(sizeof(*b));
    *b = (struct bound){.serial = serial, .inode = made};
    snprintf(b->path, sizeof(b->path), "%s", asked->path);
    permit_account_encode(a, &b->account);
    list_add_tail(&s->bound, &b->link);
    s->count++;
    return fd;
}

/* Return true if the hub or this privileged process created the listening socket that `fd` is
 * connected to. connect_path also recognizes such sockets by their inodes. But that check misses a
 * socket whose file was renamed just after bind, before its inode was recorded. */
static bool leads_to_hub(const struct sockets *s, int fd)
{
    struct ucred peer;
    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof(peer)}) != 0 ||
           peer.pid == s->hub || peer.pid == getpid();
}

static int connect_path(const struct sockets *s, const char *path, struct inode control)
{
    bool isolates = !s->opt->args.strict;
    AUTO(fd_close_at) int file = resolve(s, path);
    /* Report ENOTDIR as ENOENT. The hub hides its own sockets from clients, but ENOTDIR for the
     * path SOCKET/x would reveal that SOCKET exists. */
    if (file < 0)
        return fail(isolates && errno == ENOTDIR ? ENOENT : errno);
    struct inode inode = socket_at(file, "");
    if (same(inode, control) || (isolates && is_bound(s, inode)))
        return fail(ENOENT);
    int fd = connect_to(file, SOCK_STREAM);
    if (fd < 0 || !isolates || !leads_to_hub(s, fd))
        return fd;
    close(fd);
    return fail(ENOENT);
}

int sockets_connect(struct sockets *s, const struct permit_account *a, const char *path,
                    struct err *err)
{
    struct inode control = socket_at(AT_FDCWD, s->opt->control);
    if (check_path(path, err) != RC_OK || privileges_borrow(a, err) != RC_OK)
        return -1;
    int fd = connect_path(s, path, control);
    if (fd < 0)
        explain(errno, path, err);
    privileges_return();
    return fd;
}

void sockets_unbind(struct sockets *s, const char *path, uint64_t serial)
{
    list_each (link, &s->bound) {
        struct bound *b = CONTAINER_OF(link, struct bound, link);
        if (strcmp(b->path, path) == 0 && (serial == 0 || serial == b->serial)) {
            remove_bound(s, b);
            return;
        }
    }
}
