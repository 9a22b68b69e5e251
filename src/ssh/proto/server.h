/* server - the server side of an SSH session: host key proof and public key login (RFC 4252 7).
 *
 * While the session waits for the application to answer a callback, it processes no further input
 * from the peer. The application must not answer after the session's `closed` callback. */
#ifndef MOAT_SSH_PROTO_SERVER_H
#define MOAT_SSH_PROTO_SERVER_H

#include "ssh/proto/session.h"

#define SSH_USER_MAX 256u /* maximum size of a user name, including the terminating NUL */

struct ssh_login {
    const char *user; /* has no control characters; the same for all attempts in a session */
    /* a key or a certificate; the application must verify a certificate's CA signature */
    struct slice blob;
    const char *algorithm; /* as sent by the client, such as "rsa-sha2-512-cert-v01@openssh.com" */
    /* true if the client sent a valid signature; false if it only asks whether the key is
     * acceptable */
    bool proved;
    uint8_t token_flags; /* SSH_TOKEN_* flags (ssh/proto/sign.h) from a FIDO token's signature */
};

struct ssh_server_ops {
    /* Returns the blob of the host key or certificate at this index (from 0), or an empty slice
     * after the last one. The list must not change during a session. */
    struct slice (*key)(void *arg, size_t number);
    /* Asks the application to sign the exchange hash with the host key at this index, using a plain
     * key algorithm. The application answers with ssh_server_signed. */
    void (*sign)(void *arg, size_t number, const char *algorithm, struct slice hash);
    /* Asks the application whether this key may log in. The application answers with
     * ssh_server_admit. */
    void (*login)(void *arg, const struct ssh_login *login);
    /* Reports the user name from the client's first authentication request, of any method. The
     * application may send a banner now, and must then call ssh_server_continue. May be NULL. */
    void (*user)(void *arg, const char *name);
};

/* Create a server session. It ends with RC_PERMISSION after tries_max failed authentication
 * attempts. If tries_max is 0, nobody can log in. */
struct ssh_session *ssh_server_new(const struct ssh_session_options *opt,
                                   const struct ssh_server_ops *ops, unsigned tries_max);

void ssh_server_signed(struct ssh_session *s, struct slice signature);
/* Continue after the `user` callback, with the attempt limit for that user. The first attempt is
 * processed within this call, and may invoke the `login` callback. */
void ssh_server_continue(struct ssh_session *s, unsigned tries_max);
/* Return the reason for the last failed attempt that the application did not deny itself: an
 * unsupported method or algorithm, or a bad or missing signature. Returns NULL if there was no such
 * attempt. */
const char *ssh_server_failure(struct ssh_session *s);
/* Answer the `login` callback. Accepting a key whose `proved` is set completes the login, and the
 * `ready` callback follows. */
void ssh_server_admit(struct ssh_session *s, bool yes);

#endif
