/* client_ports - `moat join --listen`: runs the forwarder of a client directory as a service.
 *
 * Root uses moat-listen@OWNER.service, which serves one directory. Another account gets a user unit
 * for each directory. Without systemd, the forwarder runs in the foreground. */
#ifndef MOAT_SETUP_NODE_CLIENT_PORTS_H
#define MOAT_SETUP_NODE_CLIENT_PORTS_H

#include "setup/command/account.h"
#include "setup/command/setup.h"

/* Find the account as which root works in dir, which need not exist yet. Fails if that is not
 * `wanted` (NULL for any), or if another account could redirect the path. */
MUST_USE enum rc client_ports_find_owner(struct setup *s, const char *dir,
                                         const struct account *wanted, struct account *out);
/* Check s->options.listen, without changing anything. The directory need not exist yet. */
MUST_USE enum rc client_ports_check(struct setup *s, const char *dir, const struct account *owner);
/* Store s->options.listen, and start the service, or remove it if the list is empty. */
MUST_USE enum rc client_ports_start(struct setup *s, const char *dir, const struct account *owner);
/* If the forwarder runs in the foreground, print s->result and wait until it ends. */
MUST_USE enum rc client_ports_stay(struct setup *s, const char *dir);
MUST_USE enum rc client_ports_remove(struct setup *s, const char *dir);

#endif
