/* preflight - the checks that run before `moat init` or `moat join` changes anything or uses a
 * token. A check may stop the member's service, and preflight_undo starts it again. */
#ifndef MOAT_SETUP_NODE_PREFLIGHT_H
#define MOAT_SETUP_NODE_PREFLIGHT_H

#include "setup/node/node.h"

/* If the files may be the operator's, refuse a configuration, keys or data that are not the
 * package's defaults, except for data that the plan adopts. Stop a server that is in the way. */
MUST_USE enum rc preflight_check_files(struct node *n, const struct dir_decision *d);

/* Return true if the server could listen on this port. */
bool preflight_port_is_free(const struct plan *p, int64_t port);
/* Check the plan's two ports. */
MUST_USE enum rc preflight_check_ports(struct node *n);

/* Fail if another program uses one of the member's ports at the address to which it will move. */
MUST_USE enum rc preflight_check_moved_ports(struct node *n, const struct plan *moved);

/* Check that the server's account can use the settings and the key for --ssh-url. */
MUST_USE enum rc preflight_check_ssh(struct node *n);

/* Refuse data that a client has written to, and other files in the data's directory. */
MUST_USE enum rc preflight_check_unwritten(struct node *n);

/* Fail if a member that has been set up has no data. It must not start again without it. */
MUST_USE enum rc preflight_require_data(struct node *n);

/* Check the SSH settings, the free space, and that takeover_run will be able to clear the data. */
MUST_USE enum rc preflight_check_takeover(struct node *n, const struct dir_decision *d);

/* After a refusal, start the server again if a check has stopped it. */
void preflight_undo(struct node *n);

#endif
