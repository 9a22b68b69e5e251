/* proxy - what the flags say about being the v2 proxy instead of a member. */
#ifndef MOAT_ETCD_CONF_PROXY_H
#define MOAT_ETCD_CONF_PROXY_H

#include "etcd/conf/source.h"

/* Settle conf->proxy, and note the flags that only a proxy heeds where none was asked for. */
void conf_proxy_resolve(struct conf_values *values, struct conf *conf);

/* Was a proxy asked for, or may discovery make one of this server? A proxy advertises nothing. */
bool conf_may_be_proxy(const struct conf *conf);

#endif
