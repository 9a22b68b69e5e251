/* report_exchange - carries the reconciler's reports over HTTP on the peer port.
 *
 * DNS caches can hide a new server for a long time. A server that has no report is therefore also
 * tried at the address from which it has connected. That address is only a hint: the certificate
 * is still verified for the listed host. */
#ifndef MOAT_SERVER_RUN_REPORT_EXCHANGE_H
#define MOAT_SERVER_RUN_REPORT_EXCHANGE_H

#include "server/run/reconciling.h"

/* Become the transport of g's contacts. */
void report_exchange_init(struct reconciling *g);
/* Answer SERVER_REPORT_PATH or SERVER_BOOTSTRAP_PATH. */
void report_exchange_serve(void *reconciling, struct rpc_http_request *req);

#endif
