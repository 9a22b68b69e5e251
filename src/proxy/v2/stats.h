/* stats - the v2 proxy's request metrics, under etcd's names (etcd_proxy_*). */
#ifndef MOAT_PROXY_V2_STATS_H
#define MOAT_PROXY_V2_STATS_H

#include "core/base/metric.h"

#define STATS_METHODS  6u    /* five common HTTP methods, and one entry for all other methods */
#define STATS_STATUSES 1000u /* one counter per three-digit HTTP status */

enum proxy_stats_drop { STATS_NO_ENDPOINT, STATS_NOT_SENT, STATS_NO_ANSWER, STATS_DROP_COUNT };

struct proxy_counts { /* the counters of one HTTP method */
    uint64_t requests;
    uint64_t handled[STATS_STATUSES];
    uint64_t dropped[STATS_DROP_COUNT];
    struct metric_histogram seconds; /* time until the response begins */
};

struct proxy_stats {
    struct proxy_counts v[STATS_METHODS];
};

void proxy_stats_init(struct proxy_stats *t);
struct proxy_counts *proxy_stats_of(struct proxy_stats *t, struct slice method);
void proxy_stats_metrics(const struct proxy_stats *t, struct buf *out);

#endif
