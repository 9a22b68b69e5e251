#include "server/v2/counts.h"

#include <stdio.h>

#define LABELS_MAX 48

static const char *const methods[V2_COUNTED_KINDS] = {"DELETE", "GET", "HEAD",
                                                      "POST",   "PUT", "QGET"};
/* HTTP statuses that are counted separately. Any other failure is counted as 500. */
static const unsigned statuses[V2_COUNTED_STATUSES] = {400, 401, 403, 404, 412, 500};

/* clang-format off */
#define B(bound) {bound, #bound}
static const struct metric_bucket bounds[] = {
    B(0.0005), B(0.001), B(0.002), B(0.004), B(0.008), B(0.016), B(0.032), B(0.064), B(0.128),
    B(0.256), B(0.512), B(1.024), B(2.048)};
/* clang-format on */
static const struct metric_buckets buckets = {bounds, ARRAY_LEN(bounds)};

void v2_counts_begin(struct v2_counts *c, enum v2_counted kind)
{
    c->received[kind]++;
}

void v2_counts_end(struct v2_counts *c, enum v2_counted kind, unsigned status, uint64_t took_ns)
{
    if (status < 400) {
        c->seconds[kind].buckets = &buckets;
        metric_observe_ns(&c->seconds[kind], took_ns);
        return;
    }
    size_t i = 0;
    while (i + 1 < V2_COUNTED_STATUSES && statuses[i] != status)
        i++;
    c->failed[kind][i]++;
}

static const char *label(size_t kind, char out[LABELS_MAX])
{
    snprintf(out, LABELS_MAX, "method=\"%s\"", methods[kind]);
    return out;
}

/* As in etcd, a time series appears only after its first event. */
static void write_requests(const struct v2_counts *c, struct buf *out)
{
    char labels[LABELS_MAX];
    const char *name = "etcd_http_received_total";
    metric_family(out, name, METRIC_COUNTER, "Accepted requests to /v2/keys, excluding watches.");
    for (size_t kind = 0; kind < V2_COUNTED_KINDS; kind++)
        if (c->received[kind])
            metric_sample(out, name, label(kind, labels), c->received[kind]);
    name = "etcd_http_failed_total";
    metric_family(out, name, METRIC_COUNTER, "Accepted requests to /v2/keys that failed.");
    for (size_t kind = 0; kind < V2_COUNTED_KINDS; kind++) {
        for (size_t i = 0; i < V2_COUNTED_STATUSES; i++) {
            snprintf(labels, sizeof(labels), "code=\"%u\",method=\"%s\"", statuses[i],
                     methods[kind]);
            if (c->failed[kind][i])
                metric_sample(out, name, labels, c->failed[kind][i]);
        }
    }
    name = "etcd_http_successful_duration_seconds";
    metric_family(out, name, METRIC_HISTOGRAM, "Duration of successful requests to /v2/keys.");
    for (size_t kind = 0; kind < V2_COUNTED_KINDS; kind++)
        if (c->seconds[kind].buckets)
            metric_sample_histogram(out, name, label(kind, labels), &c->seconds[kind]);
}

static void write_store(const struct v2_counts *c, const struct v2_write_counts *tally,
                        struct buf *out)
{
    char labels[LABELS_MAX];
    const char *name = "etcd_debugging_store_reads_total";
    metric_family(out, name, METRIC_COUNTER,
                  "Total number of reads action by (get/getRecursive), local to this member.");
    metric_sample(out, name, "action=\"get\"", c->reads[false]);
    metric_sample(out, name, "action=\"getRecursive\"", c->reads[true]);
    name = "etcd_debugging_store_writes_total";
    metric_family(out, name, METRIC_COUNTER,
                  "Total number of writes (e.g. set/compareAndDelete) seen by this member.");
    for (size_t i = 0; i < V2_WRITE_KINDS; i++) {
        snprintf(labels, sizeof(labels), "action=\"%s\"", tally->writes[i].action);
        metric_sample(out, name, labels, tally->writes[i].n);
    }
    name = "etcd_debugging_store_expires_total";
    metric_family(out, name, METRIC_COUNTER, "Total number of expired keys.");
    metric_sample(out, name, "", tally->expired);
}

void v2_counts_write(const struct v2_counts *c, const struct v2_store *store, struct buf *out)
{
    const struct v2_write_counts tally = v2_write_counts(store);
    write_requests(c, out);
    write_store(c, &tally, out);
    const char *name = "etcd_debugging_store_watch_requests_total";
    metric_family(out, name, METRIC_COUNTER,
                  "Total number of incoming watch requests (new or reestablished).");
    metric_sample(out, name, "", c->waits);
    name = "etcd_debugging_store_watchers";
    metric_family(out, name, METRIC_GAUGE, "Count of currently active watchers.");
    metric_sample(out, name, "", c->waiting);
}
