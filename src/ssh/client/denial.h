/* denial - builds advice for the user after an SSH server has denied a login. */
#ifndef MOAT_SSH_CLIENT_DENIAL_H
#define MOAT_SSH_CLIENT_DENIAL_H

#include "core/base/buf.h"

struct ssh_denial;
struct sshconf_host;

struct denial_facts {
    const struct sshconf_host *host;
    const struct ssh_denial *server; /* NULL if no server was contacted */
    bool too_many;                   /* the server disconnected because of MaxAuthTries */
    bool no_key;                     /* the user has no keys at all */
    bool untried;                    /* some usable keys were not tried */
    bool refused_key;
    bool refused_rsa;
    bool refused_certificate;
    bool bad_certificate; /* a rejected certificate has expired or does not list the account */
};

/* Append advice on how to fix a denied login, without a final newline. Returns false if the list of
 * offered and unusable keys, printed earlier, already tells the user what to do. */
bool denial_advise(const struct denial_facts *facts, struct buf *out);

/* Return true if PubkeyAuthentication or PreferredAuthentications prevents the client from offering
 * any key. */
bool denial_forbids_keys(const struct sshconf_host *host);

#endif
