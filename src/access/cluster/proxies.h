/* proxies - the certificate names in the members' --trusted-proxy. Such a certificate can act as
 * root even if its name is not a user, so every report of a cluster's rights must count it. */
#ifndef MOAT_ACCESS_CLUSTER_PROXIES_H
#define MOAT_ACCESS_CLUSTER_PROXIES_H

#include "access/cluster/review.h"
#include "setup/connect/connection.h"

/* Add one member's proxies to c->proxies. `seen` may be NULL. */
void access_proxies_add(struct access_cluster *c, const struct pb_diagnose_response *seen);
/* Set c->proxies from all members, and warn of each member that cannot be asked. Blocks. */
void access_proxies_read(struct connection *link, struct access_cluster *c,
                         struct access_remarks *warnings);

/* Like access_cluster_model, but each trusted proxy is a root user. */
struct access_model access_proxies_model(const struct access_cluster *c, struct arena *a);

#endif
