/* latency - etcd_server_request_duration_seconds and etcd_server_range_duration_seconds. As in
 * etcd, a series begins with its first request. Private to this folder. */
#ifndef MOAT_SERVER_V3_LATENCY_H
#define MOAT_SERVER_V3_LATENCY_H

#include "core/env/metrics.h"
#include "server/v3/inner.h"

/* A proposal with that field of the log entry has ended. As in etcd, it is a success even if
 * applying the entry has refused the request. */
void latency_write(struct api *a, uint32_t field, uint64_t begun_ns, bool success);
/* A read of that method has ended. Range, Txn and the reads of the Auth service are counted. */
void latency_read(struct api *a, const struct wire_method *method, uint64_t begun_ns, bool success);
/* A Range has ended, which began to read keys at reading_ns. */
void latency_range(struct api *a, uint64_t begun_ns, uint64_t reading_ns, bool success);

void latency_metrics(const struct metrics *m, struct buf *out);

/* Record how long it took to apply a client's entry, and log a warning if that was too long. */
void latency_apply(struct api *a, struct slice entry, uint64_t took_ns, bool success);
/* Append etcd_server_apply_duration_seconds in the Prometheus text format. */
void latency_apply_metrics(const struct api *a, struct buf *out);
/* Log a request that took too long. This is the callback for rpc_options.slow. */
void latency_slow_request(void *arg, const struct rpc_call *call, uint64_t took_ns);

#endif
