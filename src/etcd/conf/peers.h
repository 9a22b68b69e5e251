/* peers - derives the settings for connections between members from the configuration. */
#ifndef MOAT_ETCD_CONF_PEERS_H
#define MOAT_ETCD_CONF_PEERS_H

#include "etcd/conf/conf.h"

/* Return true if every peer URL that this member listens on requires a client certificate. The
 * member then never connects to a peer without TLS, because it sends its log over outgoing
 * connections. */
bool conf_peers_need_certificates(const struct conf *conf);

/* Return the source address for connections to peers, or NULL to let the kernel choose. As in etcd,
 * the feature gate SetMemberLocalAddr selects the first advertised IP address that is neither
 * loopback nor a wildcard. */
const char *conf_peers_source_address(const struct conf *conf);

#endif
