/* link - a session to a host, from nothing to logged in: by whatever way its settings say
 * (directly, through a proxy, other hosts or a command), with the host's key checked and the user's
 * offered. Probes, new keys and UpdateHostKeys are set going as the settings say, too. */
#ifndef MOAT_SSH_CLIENT_LINK_H
#define MOAT_SSH_CLIENT_LINK_H

#include "net/io/loop.h"
#include "ssh/client/keyring.h"
#include "ssh/config/client.h"
#include "ssh/proto/session.h"

/* Time limits. The time that the user takes to answer a question never counts. */
#define LINK_STEP_S    15u  /* for the connection and the key exchange, by default */
#define LINK_SIGN_ON_S 600u /* for a ProxyCommand to reach the server, by default */
/* For each answer during the login, and for a jump host to connect to a name: either may wait for a
 * name server. A connection that is broken is given up after LINK_STEP_S. */
#define LINK_ANSWER_S 120u

struct link;

struct link_options {
    struct io_loop *loop;
    const struct sshconf_host *host; /* outlives the link */
    struct keyring *keyring;         /* likewise */
    /* As a session's, but `request` is not called. `closed` is the link's last call, also where
     * there never was a session, and never within link_open. It says RC_FOREIGN if a host's key is
     * not trusted, RC_PERMISSION if none of the user's is taken or the way is prohibited,
     * RC_INVALID for a setting that cannot work. Its text is ready to be printed, and may have
     * several lines, OpenSSH's first. */
    const struct ssh_session_ops *ops;
    void *arg;
};

struct link *link_open(const struct link_options *opt);
struct ssh_session *link_session(const struct link *l); /* NULL before `ready` */
/* `closed` follows with RC_CANCELED, in this turn of the loop or one of the next. */
void link_close(struct link *l);

#endif
