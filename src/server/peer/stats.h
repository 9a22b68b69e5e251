/* stats - what is counted of each other member, for metrics under etcd's names. Private to this
 * folder. */
#ifndef MOAT_SERVER_PEER_STATS_H
#define MOAT_SERVER_PEER_STATS_H

#include "core/base/metric.h"

#define TALLIES_MAX 64u

struct tally {
    uint64_t id;
    uint64_t sent, received; /* bytes */
    uint64_t send_failures, receive_failures;
    uint64_t lost; /* connections */
    bool connected;
    struct metric_histogram rtt;
};

struct tallies {
    struct tally v[TALLIES_MAX];
    size_t n;
    struct tally rest; /* of members beyond that */
};

struct tally *tally_of(struct tallies *t, uint64_t id);
void tallies_print(const struct tallies *t, uint64_t self, struct buf *out);

#endif
