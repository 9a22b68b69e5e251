/* v2 - decides which listeners serve the v2 API. */
#ifndef MOAT_ETCD_CONF_V2_H
#define MOAT_ETCD_CONF_V2_H

#include "etcd/conf/source.h"

/* Set out->v2. --enable-v2 applies to all listeners. Without that flag, only loopback and Unix
 * socket listeners serve v2. */
void conf_resolve_v2(const struct conf_values *values, struct conf *out);

#endif
