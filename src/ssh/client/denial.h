/* denial - what a user can do about a login that a server has denied. */
#ifndef MOAT_SSH_CLIENT_DENIAL_H
#define MOAT_SSH_CLIENT_DENIAL_H

#include "core/base/buf.h"

struct ssh_denial;
struct sshconf_host;

struct denial_facts {
    const struct sshconf_host *host;
    const struct ssh_denial *server; /* NULL: no server was asked */
    bool too_many;                   /* the server hung up at MaxAuthTries */
    bool no_key;                     /* the user has none at all */
    bool untried;                    /* usable keys were left */
    bool refused_key;
    bool refused_rsa;
    bool refused_certificate;
    bool bad_certificate; /* a refused one has expired, or does not name the account */
};

/* Append the advice, without a line end. False: the list of keys already says what to do. */
bool denial_advise(const struct denial_facts *facts, struct buf *out);

/* Do PubkeyAuthentication or PreferredAuthentications keep the client from offering a key? */
bool denial_forbids_keys(const struct sshconf_host *host);

#endif
