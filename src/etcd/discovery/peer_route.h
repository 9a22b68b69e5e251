/* peer_route - chooses how a member or a v2 proxy connects to the members of its cluster. */
#ifndef MOAT_ETCD_DISCOVERY_PEER_ROUTE_H
#define MOAT_ETCD_DISCOVERY_PEER_ROUTE_H

#include "etcd/conf/conf.h"
#include "net/io/loop.h"

/* Return true if the member dials through the SSH route in its --pki directory (pki/trust/route.h).
 */
bool peer_route_is_published(const struct conf *conf);
/* Make the event loop open outgoing connections as configured: through an SSH host, from the
 * advertised peer address, or directly. */
MUST_USE enum rc peer_route_set(struct io_loop *loop, const struct conf *conf, struct err *err);

#endif
