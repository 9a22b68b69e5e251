/* proxy - the flags that make the server run as a v2 proxy instead of a member. */
#ifndef MOAT_ETCD_CONF_PROXY_H
#define MOAT_ETCD_CONF_PROXY_H

#include "etcd/conf/source.h"

/* Determine conf->proxy. If proxy mode is off, add a startup warning for each proxy-only flag that
 * was given. */
void conf_proxy_resolve(struct conf_values *values, struct conf *conf);

/* Return true if proxy mode is on, or if discovery may fall back to it. A proxy does not advertise
 * any URLs. */
bool conf_may_be_proxy(const struct conf *conf);

#endif
