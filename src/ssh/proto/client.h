/* client - the client side of an SSH session: host key check and public key login (RFC 4252 7).
 *
 * While the session waits for the application to answer a callback, it processes no further input
 * from the peer. The application must not answer after the session's `closed` callback. */
#ifndef MOAT_SSH_PROTO_CLIENT_H
#define MOAT_SSH_PROTO_CLIENT_H

#include "ssh/proto/session.h"

struct ssh_client_ops {
    /* Called when the server has proved that it holds this key, or the key in this certificate. The
     * certificate's own signature is not verified yet. Call ssh_client_trust to continue, or
     * ssh_session_end to reject the key. Called only once: later key exchanges must use the same
     * key. */
    void (*host_key)(void *arg, struct slice blob);
    /* Returns the blob of the user's key or certificate at this index (from 0), or an empty slice
     * after the last one. */
    struct slice (*key)(void *arg, size_t number);
    /* Called when the server would accept the key at this index. Appends a signature
     * (ssh/proto/sign.h) made with `algorithm`, a plain key algorithm such as "rsa-sha2-512".
     * Returns false if it cannot sign; the next key is then tried. */
    bool (*sign)(void *arg, size_t number, const char *algorithm, struct slice data,
                 struct buf *out);
};

/* Create a client session. If the server accepts none of the keys, the session ends with
 * RC_PERMISSION and "Permission denied (publickey)". */
struct ssh_session *ssh_client_new(const struct ssh_session_options *opt,
                                   const struct ssh_client_ops *ops, const char *user);
/* Like ssh_client_new, for a caller that does not know its algorithm lists yet. opt->offer is
 * ignored. The session sends only its version line and reads nothing until ssh_client_offer is
 * called. */
struct ssh_session *ssh_client_new_waiting(const struct ssh_session_options *opt,
                                           const struct ssh_client_ops *ops, const char *user);
void ssh_client_offer(struct ssh_session *s, const struct ssh_offer *offer);

/* Set how the user's keys sign; call this before the login. `algorithms` lists the allowed
 * signature algorithms, comma-separated and best first, or is NULL for all; it must outlive the
 * session. `hostbound` (the default) uses OpenSSH's host-bound method if the server supports it. */
void ssh_client_sign_with(struct ssh_session *s, const char *algorithms, bool hostbound);

/* The data that proves to an ssh-agent which host a session is connected to. Available once the
 * `host_key` callback has been called. */
struct ssh_binding {
    struct slice host_key;
    struct slice session_id;
    struct slice signature;
};
struct ssh_binding ssh_client_binding(struct ssh_session *s);

/* The server's authentication responses so far, used to explain a denied login. */
struct ssh_denial {
    const char *methods; /* methods that can continue, escaped for display; "" if none were sent */
    bool wants_keys;     /* "publickey" is one of those methods */
    bool partial; /* the server accepted a key but requires further authentication (RFC 4252 5.1) */
    size_t accepted;    /* if `partial` is set, the index of the accepted key */
    bool proof_refused; /* the server recognized a key, but denied the signed login request */
    bool no_rsa_sha2;   /* the server announced no RSA signature algorithm that we may use */
    bool is_hub;        /* the server identifies itself as moat */
};
struct ssh_denial ssh_client_denial(struct ssh_session *s);

void ssh_client_trust(struct ssh_session *s);

#endif
