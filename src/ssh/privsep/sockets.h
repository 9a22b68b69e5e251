/* sockets - Unix sockets that the keeper binds and connects to for accounts. Only for this folder.
 *
 * A path is resolved once, with the account's rights and through no symbolic link; all else happens
 * by descriptors. So whoever changes directories and links meanwhile leads us nowhere else. With
 * --strict-openssh, links are followed as sshd follows them. Nothing here waits for a peer. */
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
void sockets_fini(struct sockets *s); /* removes their files, and a stale control socket */

/* Both return the socket, or -1 and a sentence. */
int sockets_bind(struct sockets *s, const struct permit_account *a,
                 const struct monitor_socket *asked, uint64_t serial, struct err *err);
int sockets_connect(struct sockets *s, const struct permit_account *a, const char *path,
                    struct err *err);
void sockets_unbind(struct sockets *s, const char *path, uint64_t serial); /* 0: whichever */

#endif
