/* shared_ca - warns at startup if a client certificate would also be accepted as a peer
 * certificate. */
#ifndef MOAT_SERVER_RUN_SHARED_CA_H
#define MOAT_SERVER_RUN_SHARED_CA_H

#include "core/base/log.h"
#include "etcd/conf/conf.h"

/* Log a warning if the peer listeners trust the clients' CA or its issuer, and nothing else
 * restricts who may be a peer: neither a list of allowed names nor --peer-identity (`bound` is
 * false). Reads both CA files. */
void shared_ca_warn(const struct conf *conf, bool bound, struct log *log);

#endif
