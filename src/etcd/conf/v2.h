/* v2 - on which listeners the v2 API is served. */
#ifndef MOAT_ETCD_CONF_V2_H
#define MOAT_ETCD_CONF_V2_H

#include "etcd/conf/source.h"

/* --enable-v2 decides for all; without it those on loopback and on Unix sockets serve it. */
void conf_resolve_v2(const struct conf_values *values, struct conf *out);

#endif
