/* peer_stats - per-peer counters, exported as metrics with etcd's names. */
#ifndef MOAT_DB_MEMBER_PEER_STATS_H
#define MOAT_DB_MEMBER_PEER_STATS_H

#include "core/base/metric.h"

#define PEER_STATS_MAX 64u

struct peer_stats {
    uint64_t id;
    uint64_t sent, received; /* bytes */
    uint64_t send_failures, receive_failures;
    uint64_t lost; /* number of lost connections */
    bool connected;
    struct metric_histogram rtt;
};

struct peer_stats_table {
    struct peer_stats v[PEER_STATS_MAX];
    size_t n;
    struct peer_stats rest; /* counters shared by the members that do not fit in v */
};

struct peer_stats *peer_stats_of(struct peer_stats_table *t, uint64_t id);
void peer_stats_print(const struct peer_stats_table *t, uint64_t self, struct buf *out);

#endif
