/* metric - one number of a server's /metrics page. */
#ifndef MOAT_CMD_CTL_METRIC_H
#define MOAT_CMD_CTL_METRIC_H

#include "core/base/err.h"
#include "core/base/slice.h"
#include "net/io/blocking.h"

/* Fetch http://ENDPOINT/metrics and take the value of the series without labels. */
MUST_USE enum rc metric_fetch(struct blocking_loop *loop, struct slice endpoint, const char *name,
                              double *value, struct err *err);

/* The value of a series without labels in a page. */
MUST_USE enum rc metric_find(struct slice page, const char *name, double *value);

#define METRIC_BUCKETS_MAX 64u

/* A histogram's buckets, those of all its labels together. */
struct metric_histogram {
    size_t n;
    double upto[METRIC_BUCKETS_MAX];  /* rising; the last one is infinite */
    double count[METRIC_BUCKETS_MAX]; /* of values up to there */
};

/* n is 0 if the page does not have it. */
void metric_histogram_find(struct slice page, const char *name, struct metric_histogram *out);
/* The value below which a share q of those lies that came since `before`, or of all if none has
 * come; estimated as by Prometheus' histogram_quantile. Negative: there are none. */
double metric_quantile(const struct metric_histogram *h, const struct metric_histogram *before,
                       double q);

#endif
