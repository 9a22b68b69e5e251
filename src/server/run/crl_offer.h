/* crl_offer - answers the request of wire/crl_offer.h.
 *
 * The request involves neither the database nor the cluster's users and limits, so nothing that a
 * client has stored or changed can block it. The caller is identified by its certificate alone. */
#ifndef MOAT_SERVER_RUN_CRL_OFFER_H
#define MOAT_SERVER_RUN_CRL_OFFER_H

#include "etcd/rpc/rpc.h"
#include "server/run/revocations.h"

void crl_offer_serve(struct revocations *r, struct rpc_http_request *req);

#endif
