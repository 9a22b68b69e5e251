#include "proxy/v2/stats.h"

#include <stdio.h>

#define LABELS_MAX 80

static const char *const methods[STATS_METHODS] = {"DELETE", "GET", "HEAD", "POST", "PUT", "other"};

void proxy_stats_init(struct proxy_stats *t)
{
    static const struct metric_bucket bounds[] = {
        {0.0005, "0.0005"}, {0.001, "0.001"}, {0.002, "0.002"}, {0.004, "0.004"}, {0.008, "0.008"},
        {0.016, "0.016"},   {0.032, "0.032"}, {0.064, "0.064"}, {0.128, "0.128"}, {0.256, "0.256"},
        {0.512, "0.512"},   {1.024, "1.024"}, {2.048, "2.048"}};
    static const struct metric_buckets buckets = {bounds, ARRAY_LEN(bounds)};
    memset(t, 0, sizeof(*t));
    for (size_t i = 0; i < STATS_METHODS; i++)
        t->v[i].seconds.buckets = &buckets;
}

struct proxy_counts *proxy_stats_of(struct proxy_stats *t, struct slice method)
{
    size_t i = 0;
    while (i < STATS_METHODS - 1 && !slice_eq(method, slice_str(methods[i])))
        i++;
    return &t->v[i];
}

/* Write a sample only once its counter is nonzero, as Prometheus client libraries do for labeled
 * metrics. */
static void sample(struct buf *out, const char *name, size_t method, const char *more, uint64_t n)
{
    char labels[LABELS_MAX];
    snprintf(labels, sizeof(labels), "method=\"%s\"%s", methods[method], more);
    if (n > 0)
        metric_sample(out, name, labels, n);
}

static void write_handled(const struct proxy_stats *t, struct buf *out)
{
    static const char name[] = "etcd_proxy_handled_total";
    char labels[LABELS_MAX];
    metric_family(out, name, METRIC_COUNTER, "Number of requests that a member responded to.");
    for (size_t i = 0; i < STATS_METHODS; i++) {
        for (unsigned status = 0; status < STATS_STATUSES; status++) {
            if (t->v[i].handled[status] == 0)
                continue;
            snprintf(labels, sizeof(labels), "code=\"%u\",method=\"%s\"", status, methods[i]);
            metric_sample(out, name, labels, t->v[i].handled[status]);
        }
    }
}

void proxy_stats_metrics(const struct proxy_stats *t, struct buf *out)
{
    static const char *const drops[STATS_DROP_COUNT] = {
        [STATS_NO_ENDPOINT] = ",proxying_error=\"zero_endpoints\"",
        [STATS_NOT_SENT] = ",proxying_error=\"failed_sending_request\"",
        [STATS_NO_ANSWER] = ",proxying_error=\"failed_getting_response\""};
    static const char dropped[] = "etcd_proxy_dropped_total";
    static const char seconds[] = "etcd_proxy_handling_duration_seconds";
    static const char requests[] = "etcd_proxy_requests_total";
    char labels[LABELS_MAX];
    metric_family(out, dropped, METRIC_COUNTER,
                  "Number of requests and forwarding attempts that got no response.");
    for (size_t i = 0; i < STATS_METHODS; i++)
        for (size_t k = 0; k < STATS_DROP_COUNT; k++)
            sample(out, dropped, i, drops[k], t->v[i].dropped[k]);
    write_handled(t, out);
    metric_family(out, seconds, METRIC_HISTOGRAM,
                  "Time in seconds until a member starts to respond.");
    for (size_t i = 0; i < STATS_METHODS; i++) {
        snprintf(labels, sizeof(labels), "method=\"%s\"", methods[i]);
        if (metric_count(&t->v[i].seconds) > 0)
            metric_sample_histogram(out, seconds, labels, &t->v[i].seconds);
    }
    metric_family(out, requests, METRIC_COUNTER, "Number of requests received for forwarding.");
    for (size_t i = 0; i < STATS_METHODS; i++)
        sample(out, requests, i, "", t->v[i].requests);
}
