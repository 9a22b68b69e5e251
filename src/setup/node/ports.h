/* ports - finds out whether a new member can listen on a port, and which process is in its way. */
#ifndef MOAT_SETUP_NODE_PORTS_H
#define MOAT_SETUP_NODE_PORTS_H

#include <stdbool.h>

struct setup;

/* Try to listen as the server would, without accepting connections. Returns 0 or an errno value. */
int ports_try(const char *host, unsigned port);
/* Return a listening socket on this IP address, or -1. */
int ports_listen(const char *address, unsigned port);
/* Return true if an address of the host accepts a connection within a second. */
bool ports_accepts(const char *host, unsigned port);

/* Return the process that listens on a TCP port, such as "etcd (pid 812)", or NULL if that process
 * is not visible to this user. */
const char *ports_owner(struct setup *s, unsigned port);

#endif
