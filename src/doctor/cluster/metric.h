/* metric - reads values and histograms from a server's /metrics page. */
#ifndef MOAT_DOCTOR_CLUSTER_METRIC_H
#define MOAT_DOCTOR_CLUSTER_METRIC_H

#include "core/base/err.h"
#include "core/base/slice.h"
#include "net/io/blocking.h"

/* Fetch http://ENDPOINT/metrics and get the value of the named series, which has no labels. */
MUST_USE enum rc metric_fetch(struct blocking_loop *loop, struct slice endpoint, const char *name,
                              double *value, struct err *err);

/* Get the value of the named series, which has no labels, from the text of a metrics page. */
MUST_USE enum rc metric_find(struct slice page, const char *name, double *value);

/* Like metric_find, but return 0 if the series is missing or its value is out of range. */
int64_t metric_find_count(struct slice page, const char *name);

/* Get the value of a label in the first series of that name, or an empty slice. */
struct slice metric_find_label(struct slice page, const char *name, const char *label);

/* A sample that has labels. The slices point into the page. */
struct metric_line {
    struct slice name;
    struct slice labels;
    double value;
};

/* Advance *page past the next labelled sample whose name has this prefix and whose value is between
 * -1e12 and 1e12. Returns false if there is none. */
bool metric_next_line(struct slice *page, const char *prefix, struct metric_line *out);
/* Get the value of a label, or an empty slice. Escapes are not supported. */
struct slice metric_line_label(const struct metric_line *line, const char *label);

#define METRIC_BUCKETS_MAX 64u

/* The buckets of a histogram, summed over all its labels. */
struct metric_histogram {
    size_t n;
    double upto[METRIC_BUCKETS_MAX];  /* upper bounds, ascending; the last is infinite */
    double count[METRIC_BUCKETS_MAX]; /* number of values up to each bound */
};

/* Read the named histogram from the text of a metrics page. out->n is 0 if the page does not have
 * it. */
void metric_histogram_find(struct slice page, const char *name, struct metric_histogram *out);
/* Estimate the quantile q of the values recorded since `before`, as Prometheus' histogram_quantile
 * does. If there are no new values, use all values. Returns a negative number if the histogram is
 * empty. */
double metric_quantile(const struct metric_histogram *h, const struct metric_histogram *before,
                       double q);

#endif
