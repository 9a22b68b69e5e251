/* sockets - the Unix sockets that the privileged helper binds and connects to on behalf of
 * accounts. Private to this folder.
 *
 * A path is resolved once, with the account's permissions and without following symbolic links. All
 * later operations use descriptors, so a concurrent change to a directory or link cannot redirect
 * them. With --strict-openssh, links are followed as in sshd. No function here waits for a peer. */
#ifndef MOAT_SSH_PRIVSEP_SOCKETS_H
#define MOAT_SSH_PRIVSEP_SOCKETS_H

#include "core/base/list.h"
#include "ssh/privsep/monitor.h"

struct sockets {
    const struct monitor_options *opt;
    pid_t hub;
    struct list bound;
    size_t count;
};

void sockets_init(struct sockets *s, const struct monitor_options *opt, pid_t hub);
/* Remove the files of all bound sockets, and a stale control socket. */
void sockets_fini(struct sockets *s);

/* Both functions return the socket's descriptor, or -1 with a message in err. */
int sockets_bind(struct sockets *s, const struct permit_account *a,
                 const struct monitor_socket *asked, uint64_t serial, struct err *err);
int sockets_connect(struct sockets *s, const struct permit_account *a, const char *path,
                    struct err *err);
/* Remove a bound socket. A `serial` of 0 matches any bind of that path. */
void sockets_unbind(struct sockets *s, const char *path, uint64_t serial);

#endif
