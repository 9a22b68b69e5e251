/* counts - the Prometheus metrics of /v2/keys, with the names that etcd 3.4 uses. */
#ifndef MOAT_SERVER_V2_COUNTS_H
#define MOAT_SERVER_V2_COUNTS_H

#include "core/base/metric.h"
#include "db/v2store/store.h"

enum v2_counted {
    V2_COUNTED_DELETE,
    V2_COUNTED_GET,
    V2_COUNTED_HEAD,
    V2_COUNTED_POST,
    V2_COUNTED_PUT,
    V2_COUNTED_QUORUM_GET,
    V2_COUNTED_KINDS
};

#define V2_COUNTED_STATUSES 6

struct v2_counts { /* a zeroed struct is ready for use */
    uint64_t received[V2_COUNTED_KINDS];
    uint64_t failed[V2_COUNTED_KINDS][V2_COUNTED_STATUSES];
    struct metric_histogram seconds[V2_COUNTED_KINDS]; /* durations of successful requests */
    uint64_t reads[2]; /* index 0: non-recursive reads; index 1: recursive reads */
    uint64_t waits;    /* total number of wait=true requests */
    uint64_t waiting;  /* number of requests that are waiting now */
};

void v2_counts_begin(struct v2_counts *c, enum v2_counted kind);
void v2_counts_end(struct v2_counts *c, enum v2_counted kind, unsigned status, uint64_t took_ns);
/* Append the v2 metrics in the Prometheus text format. */
void v2_counts_write(const struct v2_counts *c, const struct v2_store *store, struct buf *out);

#endif
