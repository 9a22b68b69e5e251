/* shared_ca - the start-up warning that a client's certificate is also accepted as a member's. */
#ifndef MOAT_SERVER_RUN_SHARED_CA_H
#define MOAT_SERVER_RUN_SHARED_CA_H

#include "core/base/log.h"
#include "etcd/conf/conf.h"

/* Warn if the peers trust the clients' CA or its issuer, and neither allowed names nor an identity
 * check (bound) limit who may be a peer. Reads the two CA files. */
void shared_ca_warn(const struct conf *conf, bool bound, struct log *log);

#endif
