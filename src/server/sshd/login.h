/* login - logs in once to this machine's sshd as the forwarding account, and leaves again.
 *
 * Any host key is accepted, because sshd penalizes a client that leaves without a login. The caller
 * compares the key afterwards. No data is sent through the session. */
#ifndef MOAT_SERVER_SSHD_LOGIN_H
#define MOAT_SERVER_SSHD_LOGIN_H

#include "core/base/err.h"
#include "core/x509/key.h"
#include "net/io/dial.h"

#define OWN_LOGIN_MS    60000u /* sshd may wait for DNS or PAM */
#define OWN_LOGIN_PORTS 2u

enum own_sshd_state {
    OWN_SSHD_UNKNOWN,
    OWN_SSHD_OK,
    OWN_SSHD_UNREACHABLE,   /* no TCP connection */
    OWN_SSHD_DROPPED,       /* the connection ended, or timed out, before the key exchange did */
    OWN_SSHD_NO_ALGORITHM,  /* sshd and moat have no algorithm in common */
    OWN_SSHD_DENIED,        /* sshd refused the certificate */
    OWN_SSHD_CLOSED,        /* the connection ended during the login, as after PAM's refusal */
    OWN_SSHD_NO_FORWARDING, /* sshd did not forward to a port */
    OWN_SSHD_OTHER_KEY,     /* set by check.h: the host key is not the published one */
    OWN_SSHD_STATE_COUNT
};

struct own_login {
    /* The caller sets these fields, and keeps them valid until `done` or own_login_cancel. */
    const char *host;
    unsigned port;
    const struct pki_key *key;
    struct slice certificate;
    const char *host_key_type;          /* the preferred one, or NULL */
    uint16_t forwards[OWN_LOGIN_PORTS]; /* ports on 127.0.0.1; 0 ends the list */
    struct arena *arena;
    void (*done)(struct own_login *l); /* may be NULL; may start the login again */

    /* The results. `state` is OWN_SSHD_UNKNOWN until the login has ended. */
    enum own_sshd_state state;
    const char *why;       /* in the arena */
    struct slice host_key; /* in the arena */

    /* Private. */
    struct env *env;
    struct io_dial *dial;
    struct ssh_session *session;
    struct timer timeout;
    enum own_sshd_state outcome; /* the state if the connection ended now */
    size_t forwarded;
    bool canceled;
};

void own_login_start(struct own_login *l, struct io_loop *loop);
/* End the login without calling `done`. *l must stay valid until the loop is freed. */
void own_login_cancel(struct own_login *l);

#endif
