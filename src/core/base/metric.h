/* metric - counters, gauges and histograms, and their output in the Prometheus text format.
 *
 * Counters and gauges are plain uint64_t variables that their owner updates. A histogram has fixed
 * buckets. Names and help texts are kept by the code that prints the metrics. The format is version
 * 0.0.4 of Prometheus' "Exposition formats". */
#ifndef MOAT_CORE_BASE_METRIC_H
#define MOAT_CORE_BASE_METRIC_H

#include "core/base/buf.h"

#define METRIC_CONTENT_TYPE "text/plain; version=0.0.4; charset=utf-8"
#define METRIC_BUCKETS_MAX  24

/* METRIC_UNTYPED is for etcd metrics whose name does not fit their type, such as a gauge whose name
 * ends in "_total". */
enum metric_type { METRIC_COUNTER, METRIC_GAUGE, METRIC_HISTOGRAM, METRIC_UNTYPED };

struct metric_bucket {
    double bound;     /* inclusive upper bound */
    const char *text; /* the bound as printed in the label "le" */
};

struct metric_buckets {
    const struct metric_bucket *v;
    size_t n;
};

/* The bucket bounds that etcd uses, in seconds. */
extern const struct metric_buckets metric_buckets_disk; /* bounds double from 1 ms to 8.192 s */
extern const struct metric_buckets metric_buckets_rpc;  /* bounds from 5 ms to 10 s */
/* bounds double from 0.1 ms to 52.4288 s */
extern const struct metric_buckets metric_buckets_apply;
/* bounds double from 10 ms to 163.84 s */
extern const struct metric_buckets metric_buckets_hash;
/* bounds double from 10 ms to 655.36 s */
extern const struct metric_buckets metric_buckets_snapshot;
/* bounds double from 100 ms to 409.6 s */
extern const struct metric_buckets metric_buckets_defrag;
/* bounds double from 100 ms to 51.2 s */
extern const struct metric_buckets metric_buckets_receive;

struct metric_histogram {
    const struct metric_buckets *buckets;
    uint64_t counts[METRIC_BUCKETS_MAX + 1]; /* the last count is for values above all bounds */
    double sum;
};

void metric_observe(struct metric_histogram *h, double value);
/* Like metric_observe, for a duration in nanoseconds, which is recorded in seconds. */
void metric_observe_ns(struct metric_histogram *h, uint64_t ns);
uint64_t metric_count(const struct metric_histogram *h);

/* ---- Prometheus text format ---- */

/* Append the HELP and TYPE lines that begin a metric family. */
void metric_family(struct buf *out, const char *name, enum metric_type type, const char *help);
/* Append one sample. labels has the form `a="b",c="d"`, or is "" for no labels. */
void metric_sample(struct buf *out, const char *name, const char *labels, uint64_t value);
void metric_sample_signed(struct buf *out, const char *name, const char *labels, int64_t value);
void metric_sample_real(struct buf *out, const char *name, const char *labels, double value);
void metric_sample_histogram(struct buf *out, const char *name, const char *labels,
                             const struct metric_histogram *h);
/* Append name="value", escaping the value as the format requires. */
void metric_label(struct buf *out, const char *name, struct slice value);

#endif
