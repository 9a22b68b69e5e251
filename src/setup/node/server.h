/* server - starts the member's server, and supervises it while this command runs. */
#ifndef MOAT_SETUP_NODE_SERVER_H
#define MOAT_SETUP_NODE_SERVER_H

#include "setup/attendant/attendant.h"
#include "setup/node/node.h"

#define NODE_POLL_MS 250u /* how often a waiting command checks the server */

/* Start the server unless it is running, now and at every boot. If it does not start, the advice
 * has the last lines of its log. */
MUST_USE enum rc node_server_start(struct node *n);
/* The same for a member that has run before. If the cluster has removed it, stop it and fail. */
MUST_USE enum rc node_server_restart(struct node *n);
/* Fail, like node_server_start, if the server is no longer running. */
MUST_USE enum rc node_server_check(struct node *n);

/* Fetch the members' URLs, and renewed certificates, into the client directories. Returns the
 * number of seconds until that is due again. */
unsigned node_server_renew(struct node *n);

/* Print an attendant's event. */
void node_server_report(void *arg, const struct attendant_event *event);

/* Print the JSON result. Under systemd, return at once. Otherwise keep the client directories
 * renewed until the server exits, and attend whenever this machine has the CA. `attendant` may be
 * NULL. */
MUST_USE enum rc node_server_stay(struct node *n, struct attendant *attendant);

/* Stop a server that is a child, close the node, and return the command's exit status. */
int node_server_end(struct node *n, struct setup *s, enum rc rc);

#endif
