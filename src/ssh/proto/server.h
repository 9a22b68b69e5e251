/* server - the end of a session that proves a host's key, and lets users in by theirs (RFC 4252 7).
 *
 * While a question is open, nothing more of the peer's is looked at. After the session's `closed`
 * no answer may be given. */
#ifndef MOAT_SSH_PROTO_SERVER_H
#define MOAT_SSH_PROTO_SERVER_H

#include "ssh/proto/session.h"

#define SSH_USER_MAX 256u /* bytes of a user's name, terminating zero included */

struct ssh_login {
    const char *user;      /* without control characters; the same in all tries of a session */
    struct slice blob;     /* a key, or a certificate, whose CA's signature the owner must verify */
    const char *algorithm; /* as the client calls it: "rsa-sha2-512-cert-v01@openssh.com" */
    bool proved;           /* its signature is good. False: it only asks whether the key would do */
    uint8_t token_flags;   /* of a proved key on a FIDO token: SSH_TOKEN_… (ssh/proto/sign.h) */
};

struct ssh_server_ops {
    /* The blob of the host's key or certificate with this number, from 0 on; empty: no more. They
     * stay the same for the life of a session. */
    struct slice (*key)(void *arg, size_t number);
    /* Sign the hash of an exchange with that key, by this algorithm of a plain key's:
     * ssh_server_signed. */
    void (*sign)(void *arg, size_t number, const char *algorithm, struct slice hash);
    /* May this key log in? ssh_server_admit. */
    void (*login)(void *arg, const struct ssh_login *login);
    /* The client has named its user, in a first try of whichever method: ssh_server_continue. It is
     * the time for a banner. May be NULL. */
    void (*user)(void *arg, const char *name);
};

/* tries_max: so many refused tries end the session (RC_PERMISSION). 0 admits nobody. */
struct ssh_session *ssh_server_new(const struct ssh_session_options *opt,
                                   const struct ssh_server_ops *ops, unsigned tries_max);

void ssh_server_signed(struct ssh_session *s, struct slice signature);
/* With this user's own tries_max. The first try goes on within the call, and may ask `login`. */
void ssh_server_continue(struct ssh_session *s, unsigned tries_max);
/* Why the latest try came to nothing, of those that the owner did not refuse itself: an unsupported
 * method or algorithm, a bad signature, or no signature at all. NULL: there was no such try. */
const char *ssh_server_failure(struct ssh_session *s);
/* A yes to a proved key is the login: `ready` follows. */
void ssh_server_admit(struct ssh_session *s, bool yes);

#endif
