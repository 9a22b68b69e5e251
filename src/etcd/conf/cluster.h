/* cluster - who the first members are: as --initial-cluster names them, or as discovery has found
 * them. */
#ifndef MOAT_ETCD_CONF_CLUSTER_H
#define MOAT_ETCD_CONF_CLUSTER_H

#include "etcd/conf/conf.h"

#define CONF_MEMBERS_MAX 64

struct conf_values;

/* Does a flag ask for discovery, of whichever kind? */
bool conf_discovers(const struct conf *conf);
/* The token of discovery by URL or by endpoints; NULL: there is none. */
const char *conf_discovery_token(const struct conf *conf);
/* What IDs depend on: that token, as in etcd, or else --initial-cluster-token. */
const char *conf_cluster_token(const struct conf *conf);

/* Parse NAME=URL,NAME=URL. The members are sorted by name, and one name may have several URLs. */
MUST_USE enum rc conf_members_parse(struct slice text, struct conf_member **out, size_t *n,
                                    struct err *err);
void conf_members_free(struct conf_member *members, size_t n);

/* Go on as if --initial-cluster were text. */
MUST_USE enum rc conf_set_cluster(struct conf *conf, const char *text, struct err *err);

/* For conf_resolve and conf_fini. */
MUST_USE enum rc conf_check_discovery(struct conf_values *values, const struct conf *conf,
                                      struct err *err);
void conf_resolve_cluster(struct conf_values *values, struct conf *conf);
void conf_discovery_fini(struct conf_discovery *d);

#endif
