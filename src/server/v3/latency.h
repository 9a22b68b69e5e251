/* latency - the duration histograms of requests, ranges and applied entries
 * (etcd_server_request_duration_seconds and others), and the warnings about slow ones. As in etcd,
 * a series appears with its first request. Private to src/server. */
#ifndef MOAT_SERVER_V3_LATENCY_H
#define MOAT_SERVER_V3_LATENCY_H

#include "core/env/metrics.h"
#include "server/v3/inner.h"

/* Record the duration of a finished proposal; field is its RAFT_REQUEST_* type. As in etcd, a
 * proposal counts as a success even if the state machine rejected the request. */
void latency_write(struct api *a, uint32_t field, uint64_t begun_ns, bool success);
/* Record the duration of a finished read. Only Range, Txn and the reads of the Auth service are
 * recorded. */
void latency_read(struct api *a, const struct wire_method *method, uint64_t begun_ns, bool success);
/* Record the duration of a finished Range call. reading_ns is the time at which it started to read
 * keys. */
void latency_range(struct api *a, uint64_t begun_ns, uint64_t reading_ns, bool success);

void latency_metrics(const struct metrics *m, struct buf *out);

/* Record how long it took to apply a client's entry, whose request is in the given field
 * (RAFT_REQUEST_*), and log a warning if that was too long. */
void latency_apply(struct api *a, uint32_t field, uint64_t took_ns, bool success);
/* Append etcd_server_apply_duration_seconds in the Prometheus text format. */
void latency_apply_metrics(const struct api *a, struct buf *out);
/* Log a request that took too long. This is the callback for rpc_options.slow. */
void latency_slow_request(void *arg, const struct rpc_call *call, uint64_t took_ns);

#endif
