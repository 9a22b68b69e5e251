/* peers - what the settings mean for connections between members. */
#ifndef MOAT_ETCD_CONF_PEERS_H
#define MOAT_ETCD_CONF_PEERS_H

#include "etcd/conf/conf.h"

/* Does every peer URL that this member listens on require a certificate? Then it never dials a peer
 * without TLS: the log travels on outgoing connections. */
bool conf_peers_need_certificates(const struct conf *conf);

/* The address to dial peers from, as in etcd: with the gate SetMemberLocalAddr, the first
 * advertised IP address that is neither loopback nor a wildcard. NULL: the kernel chooses. */
const char *conf_peers_source_address(const struct conf *conf);

#endif
