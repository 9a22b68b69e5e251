/* client - the end of a session that checks a host's key, and logs in with its own (RFC 4252 7).
 *
 * While a question is open, nothing more of the peer's is looked at. After the session's `closed`
 * no answer may be given. */
#ifndef MOAT_SSH_PROTO_CLIENT_H
#define MOAT_SSH_PROTO_CLIENT_H

#include "ssh/proto/session.h"

struct ssh_client_ops {
    /* The server has proved to have this key, or the key in this certificate, whose own
     * signature is still to be verified. ssh_client_trust goes on;
     * ssh_session_end does not. Asked once: later exchanges must show the same key. */
    void (*host_key)(void *arg, struct slice blob);
    /* The blob of the user's key or certificate with this number, from 0 on; empty: no more. */
    struct slice (*key)(void *arg, size_t number);
    /* The server would take that key. Append a signature (ssh/proto/sign.h) by this algorithm,
     * which is a plain key's: "rsa-sha2-512". False: it cannot be had, and the next key is tried.
     */
    bool (*sign)(void *arg, size_t number, const char *algorithm, struct slice data,
                 struct buf *out);
};

/* If no key is taken, it ends with RC_PERMISSION and "Permission denied (publickey)". */
struct ssh_session *ssh_client_new(const struct ssh_session_options *opt,
                                   const struct ssh_client_ops *ops, const char *user);
/* The same in two steps, for an owner that does not know its offer yet: opt->offer is ignored, and
 * the session sends only its version and reads nothing until ssh_client_offer. */
struct ssh_session *ssh_client_new_waiting(const struct ssh_session_options *opt,
                                           const struct ssh_client_ops *ops, const char *user);
void ssh_client_offer(struct ssh_session *s, const struct ssh_offer *offer);

/* Before the login. algorithms: those that the user's keys may sign with, comma-separated and best
 * first; NULL: all. It is borrowed for the session's life. hostbound: use OpenSSH's host-bound
 * method where the server has it, which is the default. */
void ssh_client_sign_with(struct ssh_session *s, const char *algorithms, bool hostbound);

/* From `host_key` on: what shows an agent which host the session leads to. */
struct ssh_binding {
    struct slice host_key;
    struct slice session_id;
    struct slice signature;
};
struct ssh_binding ssh_client_binding(struct ssh_session *s);

/* What the server has answered so far, to explain a denial. */
struct ssh_denial {
    const char *methods; /* that can continue, fit to be shown; "": it has not said */
    bool wants_keys;     /* "publickey" is among them */
    bool partial;        /* it has accepted a key, and requires more (RFC 4252 5.1) */
    size_t accepted;     /* with `partial`: the number of that key */
    bool proof_refused;  /* it knew a key, and refused the login with its signature */
    bool no_rsa_sha2;    /* it has not announced an RSA signature that we may make */
};
struct ssh_denial ssh_client_denial(struct ssh_session *s);

void ssh_client_trust(struct ssh_session *s);

#endif
