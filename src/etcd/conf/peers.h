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

/* Return true if the advertised peer URL is an outbound member's name (core/text/outbound.h). */
bool conf_peers_is_outbound(const struct conf *conf);
/* Refuse the settings that an outbound member cannot use. */
MUST_USE enum rc conf_peers_check_outbound(const struct conf *conf, struct err *err);

#endif
