#include "server/run/port_locks.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/lock.h"
#include "daemon/listen/tls_config.h"
#include "pki/trust/route_names.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/* Time to wait for a port's lock file, which sshd locks briefly when it checks a login. */
#define LOCK_WAIT_MS 3000u

static bool is_held(const struct port_locks *locks, uint16_t port)
{
    for (size_t i = 0; i < locks->n; i++)
        if (locks->v[i].port == port)
            return true;
    return false;
}

static bool demands_certificate(const struct listening *at)
{
    return at->tls && !at->mixed && text_is_set(at->tls->opt.tls.cacert);
}

/* Lock the port's lock file; sshd forwards connections to the port only while that lock is held.
 * Fail if the port does not require mutual TLS. Leaving the file unlocked would not protect such a
 * port, because an SSH session from before the server's restart could still reach it. */
static enum rc take_one(struct port_locks *locks, const char *pki, const struct listening *at,
                        struct err *err)
{
    const uint16_t port = at->address.port;
    AUTO(mem_free_at) char *path = mem_printf("%s/" ROUTE_LOCK_FILE, pki, port);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    enum rc rc = fd < 0 ? rc_of_errno(errno) : RC_OK;
    if (fd < 0)
        return rc == RC_NOT_FOUND ? RC_OK
                                  : err_set(err, rc, "cannot open %s: %s", path, rc_text(rc));
    if (demands_certificate(at))
        rc = lock_take(fd, path, LOCK_EXCLUSIVE, LOCK_WAIT_MS, err);
    else
        rc = err_set(err, RC_INVALID,
                     "127.0.0.1:%u must require mutual TLS, because sshd forwards connections from "
                     "other machines to it: restore its https URL and the TLS settings, and use "
                     "another port for clients without a certificate",
                     port);
    if (rc != RC_OK) {
        close(fd);
        return rc;
    }
    at->tls->opt.behind_sshd = true;
    locks->v[locks->n].port = port;
    locks->v[locks->n++].fd = fd;
    return RC_OK;
}

enum rc port_locks_take(struct port_locks *locks, const char *pki,
                        const struct listeners *listeners, struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t i = 0; *pki && i < listeners->n && locks->n < PORT_LOCKS_MAX && rc == RC_OK; i++) {
        const struct listening *at = &listeners->v[i];
        const struct io_address loopback = {IO_ADDRESS_TCP, "127.0.0.1", at->address.port};
        if (io_address_covers(&at->address, &loopback) && !is_held(locks, loopback.port))
            rc = take_one(locks, pki, at, err);
    }
    return rc;
}

void port_locks_release(struct port_locks *locks)
{
    while (locks->n > 0)
        close(locks->v[--locks->n].fd);
}
