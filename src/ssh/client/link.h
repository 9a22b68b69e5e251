/* link - connects and logs in to an SSH host as its ssh_config settings specify: directly, or
 * through a proxy, jump hosts or a ProxyCommand. The link verifies the host key and offers the
 * user's keys. It also sets up keepalive probes, rekeying and UpdateHostKeys. */
#ifndef MOAT_SSH_CLIENT_LINK_H
#define MOAT_SSH_CLIENT_LINK_H

#include "net/io/address.h"
#include "net/io/loop.h"
#include "ssh/client/keyring.h"
#include "ssh/client/retry.h"
#include "ssh/config/client.h"
#include "ssh/proto/session.h"

/* Timeouts. Time spent waiting for the user to answer a prompt is never counted. */
#define LINK_STEP_S    15u  /* default timeout for connecting and for the key exchange */
#define LINK_SIGN_ON_S 600u /* default timeout for a ProxyCommand to reach the server */
/* Timeout for each server reply during the login, and for a jump host to connect to a host name.
 * The timeout is long because the server may be waiting for DNS. A broken connection still times
 * out after LINK_STEP_S. */
#define LINK_ANSWER_S 120u

/* A part of the error if sshd closes the connection during the login. */
#define LINK_CLOSED_ON_LOGIN "closed the connection during the login"

struct link;

struct link_options {
    struct io_loop *loop;
    const struct sshconf_host *host; /* must outlive the link */
    struct keyring *keyring;         /* must outlive the link */
    /* The session callbacks, except that `request` is never called. `closed` is always the last
     * callback, even if no session was established, and is never called from within link_open.
     *
     * `closed` reports RC_FOREIGN if a host key is not trusted, RC_PERMISSION if the login was
     * refused or the route is prohibited, and RC_INVALID for an unusable setting. Its text is
     * ready to print and may have several lines, with OpenSSH's message first. */
    const struct ssh_session_ops *ops;
    void *arg;
    uint32_t
        unsent_max; /* limit on the unsent bytes in the socket (TCP_NOTSENT_LOWAT); 0 for none */
    uint32_t dial_timeout_s; /* for the TCP connection alone, without ConnectTimeout; may be 0 */
};

struct link *link_open(const struct link_options *opt);
/* Return the SSH session, or NULL if the `ready` callback has not been called yet. */
struct ssh_session *link_session(const struct link *l);
/* Return the blob of the key or certificate that logged in. Valid until the link is closed. */
struct slice link_user_key(const struct link *l);
/* Return the local address of a ready link. The family is AF_UNSPEC if the link does not run on a
 * TCP connection to the host itself. */
struct io_sockaddr link_local_address(const struct link *l);
struct link_outcome {
    enum ssh_retry_result result;
    bool is_greeted;          /* the host or a jump host has sent its version */
    enum ssh_retry_host host; /* SSH_HOST_DEFENDED unless is_greeted */
};
/* Return what the link's attempt means for the next one. Call this once the link is ready, or from
 * `closed`. */
struct link_outcome link_outcome(const struct link *l);
/* Close the link. `closed` is called with RC_CANCELED, in this loop iteration or a later one. */
void link_close(struct link *l);

#endif
