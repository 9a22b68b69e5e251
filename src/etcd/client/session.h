/* session - keeps a lease alive while the caller runs the event loop.
 *
 * A keep-alive request is sent every third of the TTL, and a lost stream is reopened. The session
 * ends if there is no response for a whole TTL, or if the server reports that the lease no longer
 * exists. */
#ifndef MOAT_ETCD_CLIENT_SESSION_H
#define MOAT_ETCD_CLIENT_SESSION_H

#include "etcd/client/client.h"

#define CLIENT_SESSION_FIRST_S 5 /* lease TTL to assume until a response gives the real TTL */

struct client_session;

/* Called with each response that renewed the lease. */
typedef void client_session_seen(void *arg, const struct pb_lease_keep_alive_response *r);

struct client_session *client_session_new(struct client *c, int64_t lease, int64_t ttl_s,
                                          client_session_seen *seen, void *arg);
/* Free the session without revoking its lease. Accepts NULL. */
void client_session_free(struct client_session *s);

/* Process responses and send a keep-alive if one is due. Returns false if the lease is lost. */
bool client_session_alive(struct client_session *s);

#endif
