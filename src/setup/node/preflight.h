/* preflight - the checks that run before `moat init` or `moat join` changes anything or uses a
 * token. */
#ifndef MOAT_SETUP_NODE_PREFLIGHT_H
#define MOAT_SETUP_NODE_PREFLIGHT_H

#include "setup/node/node.h"

/* For a directory without a plan: refuse a configuration, keys or data that are not the package's
 * defaults, except for data that the plan adopts. The package's server is stopped. */
MUST_USE enum rc preflight_check_existing(struct node *n);

/* For a directory whose join has ended without data: if a server has been used there since, the
 * directory is the operator's, and is checked as by preflight_check_existing. */
MUST_USE enum rc preflight_check_unused(struct node *n);

/* Return true if the server could listen on this port. */
bool preflight_port_is_free(const struct plan *p, int64_t port);
/* Check the plan's two ports. */
MUST_USE enum rc preflight_check_ports(struct node *n);

/* Delete data that no client has written to, and refuse any other. */
MUST_USE enum rc preflight_clear_data(struct node *n);

/* Fail if a member that has been set up has no data. It must not start again without it. */
MUST_USE enum rc preflight_require_data(struct node *n);

/* Install the services if they are needed and missing. preflight_commit includes this. */
MUST_USE enum rc preflight_install(struct node *n);
/* Check the SSH settings and the free space, create the data directory, and store the plan with
 * steps_commit. Unless the plan adopts the data, this includes preflight_clear_data. */
MUST_USE enum rc preflight_commit(struct node *n);

/* After a refusal, start the package's server again if preflight_check_existing has stopped it. */
void preflight_undo(struct node *n);

#endif
