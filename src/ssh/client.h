/* client - the end of a session that checks a host's key, and logs in with its own (RFC 4252 7).
 *
 * While a question is open, nothing more of the peer's is looked at. After the session's `closed`
 * no answer may be given. */
#ifndef MOAT_SSH_CLIENT_H
#define MOAT_SSH_CLIENT_H

#include "ssh/session.h"

struct ssh_client_ops {
    /* The server has proved to have this key, or certificate. ssh_client_trust goes on;
     * ssh_session_end does not. Asked once: later exchanges must show the same key. */
    void (*host_key)(void *arg, struct slice blob);
    /* The blob of the user's key or certificate with this number, from 0 on; empty: no more. */
    struct slice (*key)(void *arg, size_t number);
    /* The server would take that key. Append a signature (ssh/sign.h) by this algorithm, which is a
     * plain key's: "rsa-sha2-512". False: it cannot be had, and the next key is tried. */
    bool (*sign)(void *arg, size_t number, const char *algorithm, struct slice data,
                 struct buf *out);
};

/* If no key is taken, it ends with RC_PERMISSION and "Permission denied (publickey)". */
struct ssh_session *ssh_client_new(const struct ssh_session_options *opt,
                                   const struct ssh_client_ops *ops, const char *user);

void ssh_client_trust(struct ssh_session *s);

#endif
