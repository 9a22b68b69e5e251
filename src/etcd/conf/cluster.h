/* cluster - the initial members of a cluster, from --initial-cluster or from discovery. */
#ifndef MOAT_ETCD_CONF_CLUSTER_H
#define MOAT_ETCD_CONF_CLUSTER_H

#include "etcd/conf/conf.h"

#define CONF_MEMBERS_MAX 64

struct conf_values;

/* Return true if any discovery method is configured. */
bool conf_discovers(const struct conf *conf);
/* Return the discovery token (from --discovery or --discovery-token), or NULL if there is none. */
const char *conf_discovery_token(const struct conf *conf);
/* Return the token from which member and cluster IDs are derived. As in etcd, this is the discovery
 * token if there is one, and --initial-cluster-token otherwise. */
const char *conf_cluster_token(const struct conf *conf);

/* Parse NAME=URL,NAME=URL. The members are sorted by name, and one name may have several URLs. */
MUST_USE enum rc conf_members_parse(struct slice text, struct conf_member **out, size_t *n,
                                    struct err *err);
void conf_members_free(struct conf_member *members, size_t n);

/* Set the initial members as if --initial-cluster had been given as `text`. */
MUST_USE enum rc conf_set_cluster(struct conf *conf, const char *text, struct err *err);

/* The remaining functions are helpers of conf_resolve and conf_fini. */
MUST_USE enum rc conf_check_discovery(struct conf_values *values, const struct conf *conf,
                                      struct err *err);
void conf_resolve_cluster(struct conf_values *values, struct conf *conf);
void conf_discovery_fini(struct conf_discovery *d);

#endif
