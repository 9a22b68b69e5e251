/* connection - a command's connection to a cluster: its event loop, SSH session and client. */
#ifndef MOAT_SETUP_CONNECT_CONNECTION_H
#define MOAT_SETUP_CONNECT_CONNECTION_H

#include "etcd/client/calls.h"
#include "setup/connect/resolve.h"

#define CONNECT_CALL_MS 10000u /* timeout of a request after connect_open_urls */

/* Begin with {0}, do not move it, and call connect_close also after a failure. */
struct connection {
    struct connect_choice choice;
    struct connect_settings settings;
    struct blocking_loop loop; /* goes through the SSH host, if there is one */
    struct calls calls;
    const char *urls;                 /* as given to connect_open_urls */
    void (*on_lost)(const char *why); /* optional: called when no endpoint answers */
};

/* Resolve the settings, ask for a missing password, and log in to the SSH host. Returns RC_INVALID
 * for a mistake in the command line. After another failure, c->settings has endpoints only if the
 * SSH login has failed, which each new connection tries again. */
MUST_USE enum rc connect_prepare(struct connection *c, const struct connect_sources *from,
                                 const struct connect_policy *policy, struct err *err);
/* Let the loop reach outbound members through the endpoints of `s`, and through those of the client
 * directory, which may be NULL. connect_prepare and connect_open do this themselves. */
void connect_route_outbound(struct io_loop *loop, const struct connect_settings *s,
                            const struct profile *directory);
/* The same with only the directory's endpoints, and with its certificate. */
void connect_route_outbound_as(struct io_loop *loop, const struct profile *directory);
/* Create c->calls.client from c->settings, and log in. If the TLS files are unusable, err is set
 * and there is no client. After other failures, c->calls has the reason. */
MUST_USE enum rc connect_login(struct connection *c, struct err *err);

/* Create c->loop with these SSH settings, unless it exists already. */
MUST_USE enum rc connect_open_loop(struct connection *c, const struct bastion_options *ssh,
                                   struct err *err);
/* Log in to the SSH host and the cluster with settings that the caller supplies. Fails like
 * connect_login. */
MUST_USE enum rc connect_open(struct connection *c, const struct connect_settings *s,
                              struct err *err);
/* Call connect_open for a comma-separated list of URLs, and check that a server responds. */
MUST_USE enum rc connect_open_urls(struct connection *c, const char *urls,
                                   const struct connect_settings *with, struct err *err);
/* After connect_open_urls: unless rc is RC_OK, set err to the server and the reason why the last
 * request failed. Returns RC_OK, RC_TIMEOUT or RC_PROTOCOL. */
enum rc connect_explain(const struct connection *c, enum rc rc, struct err *err);

/* Free the client, and keep the loop and its SSH sessions for another connect_open. */
void connect_close_client(struct connection *c);
/* Free all other clients on the loop first. */
void connect_close(struct connection *c);

#endif
