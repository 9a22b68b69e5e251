/* port_locks - shows sshd which of the member's ports demand mutual TLS.
 *
 * Preparing sshd creates a lock file for each port in the --pki directory. sshd permits a forward
 * to a port only while that file is locked, and the lock ends with the server, even after a crash.
 */
#ifndef MOAT_SERVER_RUN_PORT_LOCKS_H
#define MOAT_SERVER_RUN_PORT_LOCKS_H

#include "daemon/listen/listeners.h"

#define PORT_LOCKS_MAX 8

struct port_locks { /* {0} holds none */
    struct {
        uint16_t port;
        int fd;
    } v[PORT_LOCKS_MAX];
    size_t n;
};

/* Lock the files of the listeners on 127.0.0.1, unless that was done, and let those listeners
 * accept peers that arrive through sshd. Fails if one of them does not demand a client certificate.
 */
MUST_USE enum rc port_locks_take(struct port_locks *locks, const char *pki,
                                 const struct listeners *listeners, struct err *err);
void port_locks_release(struct port_locks *locks);

#endif
