#include "db/member/peer_stats.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>

/* etcd's histogram buckets, which double from 0.1 ms to 3.2768 s. */
static const struct metric_bucket rtt_bounds[] = {
    {0.0001, "0.0001"}, {0.0002, "0.0002"}, {0.0004, "0.0004"}, {0.0008, "0.0008"},
    {0.0016, "0.0016"}, {0.0032, "0.0032"}, {0.0064, "0.0064"}, {0.0128, "0.0128"},
    {0.0256, "0.0256"}, {0.0512, "0.0512"}, {0.1024, "0.1024"}, {0.2048, "0.2048"},
    {0.4096, "0.4096"}, {0.8192, "0.8192"}, {1.6384, "1.6384"}, {3.2768, "3.2768"}};
static const struct metric_buckets rtt_buckets = {rtt_bounds, ARRAY_LEN(rtt_bounds)};

struct peer_stats *peer_stats_of(struct peer_stats_table *t, uint64_t id)
{
    size_t i = 0;
    while (i < t->n && t->v[i].id != id)
        i++;
    if (i == PEER_STATS_MAX) {
        t->rest.rtt.buckets = &rtt_buckets;
        return &t->rest;
    }
    if (i == t->n)
        t->v[t->n++] = (struct peer_stats){.id = id, .rtt.buckets = &rtt_buckets};
    return &t->v[i];
}

static const struct family {
    const char *name;
    const char *label;
    const char *help;
    size_t value; /* offset in struct peer_stats */
} families[] = {
    {"etcd_network_peer_sent_bytes_total", "To", "The total number of bytes sent to peers.",
     offsetof(struct peer_stats, sent)},
    {"etcd_network_peer_received_bytes_total", "From",
     "The total number of bytes received from peers.", offsetof(struct peer_stats, received)},
    {"etcd_network_peer_sent_failures_total", "To", "The total number of send failures from peers.",
     offsetof(struct peer_stats, send_failures)},
    {"etcd_network_peer_received_failures_total", "From",
     "The total number of receive failures from peers.",
     offsetof(struct peer_stats, receive_failures)},
};

static void print_family(const struct peer_stats_table *t, const struct family *f, struct buf *out)
{
    metric_family(out, f->name, METRIC_COUNTER, f->help);
    for (size_t i = 0; i < t->n; i++) {
        char labels[48];
        uint64_t value;
        memcpy(&value, (const char *)&t->v[i] + f->value, sizeof(value));
        snprintf(labels, sizeof(labels), "%s=\"%" PRIx64 "\"", f->label, t->v[i].id);
        metric_sample(out, f->name, labels, value);
    }
}

static void print_connections(const struct peer_stats_table *t, uint64_t self, struct buf *out)
{
    static const char active[] = "etcd_network_active_peers";
    static const char lost[] = "etcd_network_disconnected_peers_total";
    char labels[80];
    metric_family(out, active, METRIC_GAUGE, "The current number of active peer connections.");
    for (size_t i = 0; i < t->n; i++) {
        snprintf(labels, sizeof(labels), "Local=\"%" PRIx64 "\",Remote=\"%" PRIx64 "\"", self,
                 t->v[i].id);
        metric_sample(out, active, labels, t->v[i].connected);
    }
    metric_family(out, lost, METRIC_COUNTER, "The total number of disconnected peers.");
    for (size_t i = 0; i < t->n; i++) {
        snprintf(labels, sizeof(labels), "Local=\"%" PRIx64 "\",Remote=\"%" PRIx64 "\"", self,
                 t->v[i].id);
        metric_sample(out, lost, labels, t->v[i].lost);
    }
}

void peer_stats_print(const struct peer_stats_table *t, uint64_t self, struct buf *out)
{
    static const char rtt[] = "etcd_network_peer_round_trip_time_seconds";
    if (t->n == 0)
        return;
    for (size_t i = 0; i < ARRAY_LEN(families); i++)
        print_family(t, &families[i], out);
    print_connections(t, self, out);
    metric_family(out, rtt, METRIC_HISTOGRAM, "Round-Trip-Time histogram between peers");
    for (size_t i = 0; i < t->n; i++) {
        char labels[48];
        snprintf(labels, sizeof(labels), "To=\"%" PRIx64 "\"", t->v[i].id);
        metric_sample_histogram(out, rtt, labels, &t->v[i].rtt);
    }
}
