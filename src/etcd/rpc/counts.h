/* counts - per-method counters with the go-grpc-prometheus names that etcd uses, such as
 * grpc_server_started_total. Private to this folder. */
#ifndef MOAT_ETCD_RPC_COUNTS_H
#define MOAT_ETCD_RPC_COUNTS_H

#include "etcd/rpc/rpc.h"

struct counts; /* the counters of all methods of one server */

struct counts *counts_new(const struct rpc_options *opt);
void counts_free(struct counts *c);

/* Count the start of a call. */
void counts_start(struct rpc_call *call);
/* Count a received or sent message of n bytes. */
void counts_receive(struct rpc_call *call, uint64_t n);
void counts_send(struct rpc_call *call, uint64_t n);
/* Count the end of a call with its status, which is GRPC_CANCELED if the client has disconnected.
 * Call it once per call. */
void counts_handle(struct rpc_call *call, enum grpc_code code);

#endif
