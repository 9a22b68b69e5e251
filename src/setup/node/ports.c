#include "setup/node/ports.h"

#include "core/base/fd.h"
#include "net/io/address.h"
#include "setup/command/setup.h"

#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <unistd.h>

#define TCP_LISTEN_STATE "0A" /* in /proc/net/tcp */

static int try_bind(const struct io_sockaddr *sa)
{
    const int on = 1;
    const int off = 0;
    int fd = socket(sa->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    if (sa->any.sa_family == AF_INET6)
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
    int error = bind(fd, &sa->any, sa->len) == 0 ? 0 : errno;
    close(fd);
    return error;
}

int ports_try(const char *host, unsigned port)
{
    struct io_address a = {.kind = IO_ADDRESS_TCP, .port = (uint16_t)port};
    struct io_sockaddr sa[IO_SOCKADDRS_MAX];
    size_t n;
    snprintf(a.host, sizeof(a.host), "%s", host);
    if (io_address_resolve(&a, sa, &n, NULL) != RC_OK)
        return EINVAL;
    int error = try_bind(&sa[0]);
    if (error != EAFNOSUPPORT || !io_address_is_any(&a))
        return error;
    /* The kernel has no IPv6, so the wildcard means IPv4. */
    return try_bind(&(struct io_sockaddr){.in = {.sin_family = AF_INET, .sin_port = htons(a.port)},
                                          .len = sizeof(struct sockaddr_in)});
}

int ports_listen(const char *address, unsigned port)
{
    const int on = 1;
    struct io_address a = {.kind = IO_ADDRESS_TCP, .port = (uint16_t)port};
    struct io_sockaddr sa[IO_SOCKADDRS_MAX];
    size_t n;
    snprintf(a.host, sizeof(a.host), "%s", address);
    if (io_address_resolve(&a, sa, &n, NULL) != RC_OK)
        return -1;
    int fd = socket(sa->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    if (bind(fd, &sa->any, sa->len) == 0 && listen(fd, SOMAXCONN) == 0)
        return fd;
    close(fd);
    return -1;
}

bool ports_accepts(const char *host, unsigned port)
{
    const struct timeval limit = {.tv_sec = 1};
    struct io_address a = {.kind = IO_ADDRESS_TCP, .port = (uint16_t)port};
    struct io_sockaddr sa[IO_SOCKADDRS_MAX];
    size_t n = 0;
    snprintf(a.host, sizeof(a.host), "%s", host);
    (void)!io_address_resolve(&a, sa, &n, NULL);
    for (size_t i = 0; i < n; i++) {
        AUTO(fd_close_at) int fd = socket(sa[i].any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0 &&
            connect(fd, &sa[i].any, sa[i].len) == 0)
            return true;
    }
    return false;
}

/* Returns the socket as /proc/PID/fd shows it, or NULL. */
static const char *find_socket(struct setup *s, const char *table, unsigned port)
{
    char line[256];
    const char *found = NULL;
    const char *suffix = setup_text(s, ":%04X", port);
    FILE *f = fopen(table, "re");
    while (f && !found && fgets(line, sizeof(line), f)) {
        char local[64];
        char state[4];
        char inode[24];
        if (sscanf(line, "%*s %63s %*s %3s %*s %*s %*s %*s %*s %23s", local, state, inode) == 3 &&
            strcmp(state, TCP_LISTEN_STATE) == 0 &&
            slice_has_suffix(slice_str(local), slice_str(suffix)))
            found = setup_text(s, "socket:[%s]", inode);
    }
    if (f)
        fclose(f);
    return found;
}

static const char *describe(struct setup *s, long pid)
{
    char name[32] = "";
    FILE *f = fopen(setup_text(s, "/proc/%ld/comm", pid), "re");
    if (f) {
        (void)!fgets(name, sizeof(name), f);
        fclose(f);
    }
    return setup_text(s, "%.*s (pid %ld)", (int)strcspn(name, "\n"), name, pid);
}

const char *ports_owner(struct setup *s, unsigned port)
{
    const char *owner = NULL;
    const char *wanted = find_socket(s, "/proc/net/tcp", port);
    glob_t fds;
    wanted = wanted ? wanted : find_socket(s, "/proc/net/tcp6", port);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): safe without GLOB_TILDE */
    if (!wanted || glob("/proc/[0-9]*/fd/*", GLOB_NOSORT, NULL, &fds) != 0)
        return NULL;
    for (size_t i = 0; i < fds.gl_pathc && !owner; i++) {
        char target[48];
        ssize_t n = readlink(fds.gl_pathv[i], target, sizeof(target));
        if (n > 0 && slice_is(slice_of(target, (size_t)n), wanted))
            owner = describe(s, strtol(fds.gl_pathv[i] + strlen("/proc/"), NULL, 10));
    }
    globfree(&fds);
    return owner;
}
