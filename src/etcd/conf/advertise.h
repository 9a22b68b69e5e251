/* advertise - etcd's rule for an advertised URL that is left at its default.
 *
 * If the first listen URL has the host 0.0.0.0, etcd advertises the address of the default route
 * instead of localhost (UpdateDefaultClusterFromName in etcd's embed/config.go). Manifests rely on
 * this when --initial-cluster names the member by a host name. */
#ifndef MOAT_ETCD_CONF_ADVERTISE_H
#define MOAT_ETCD_CONF_ADVERTISE_H

#include "etcd/conf/source.h"

/* Apply the rule to the peer URL and the client URL. Call this before conf_resolve_cluster. */
void conf_resolve_advertised(struct conf_values *values, struct conf *conf);

#endif
