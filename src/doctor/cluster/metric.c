#include "doctor/cluster/metric.h"

#include "core/base/buf.h"
#include "net/fetch/get.h"

#include <stdlib.h>

#define TIMEOUT_MS 5000

enum rc metric_find(struct slice page, const char *name, double *value)
{
    struct slice want = slice_str(name);
    while (page.n > 0) {
        struct slice line = slice_take_until(&page, '\n');
        if (slice_has_prefix(line, want) && line.n > want.n && line.p[want.n] == ' ') {
            char number[64] = {0};
            size_t len = line.n - want.n - 1;
            memcpy(number, line.p + want.n + 1, len < sizeof(number) ? len : sizeof(number) - 1);
            char *stop;
            *value = strtod(number, &stop);
            return stop != number ? RC_OK : RC_MALFORMED;
        }
    }
    return RC_NOT_FOUND;
}

int64_t metric_find_count(struct slice page, const char *name)
{
    double value = 0;
    return metric_find(page, name, &value) == RC_OK && value > 0 && value < 9e18 ? (int64_t)value
                                                                                 : 0;
}

struct slice metric_find_label(struct slice page, const char *name, const char *label)
{
    struct slice want = slice_str(name);
    while (page.n > 0) {
        struct slice line = slice_take_until(&page, '\n');
        if (!slice_has_prefix(line, want) || line.n == want.n || line.p[want.n] != '{')
            continue;
        const struct metric_line found = {.labels = slice_skip(line, want.n + 1)};
        struct slice value = metric_line_label(&found, label);
        if (value.n > 0)
            return value;
    }
    return SLICE_LIT("");
}

bool metric_next_line(struct slice *page, const char *prefix, struct metric_line *out)
{
    while (page->n > 0) {
        struct slice rest = slice_take_until(page, '\n');
        if (!slice_has_prefix(rest, slice_str(prefix)))
            continue;
        struct metric_line line = {.name = slice_take_until(&rest, '{')};
        line.labels = slice_take_until(&rest, '}');
        if (metric_find(rest, "", &line.value) == RC_OK && line.value >= -1e12 &&
            line.value <= 1e12) {
            *out = line;
            return true;
        }
    }
    return false;
}

struct slice metric_line_label(const struct metric_line *line, const char *label)
{
    for (struct slice rest = line->labels; rest.n > 0; (void)slice_take_until(&rest, ',')) {
        struct slice key = slice_take_until(&rest, '=');
        (void)slice_take_until(&rest, '"');
        struct slice value = slice_take_until(&rest, '"');
        if (slice_is(key, label))
            return value;
    }
    return SLICE_LIT("");
}

/* Add `count` to the histogram bucket whose upper bound is `upto`. A Prometheus histogram can have
 * several series with different labels. The first series creates the buckets, and later series add
 * their counts to the same buckets. */
static void add_bucket(struct metric_histogram *h, double upto, double count)
{
    size_t i = 0;
    while (i < h->n && h->upto[i] < upto)
        i++;
    if (i < h->n && h->upto[i] == upto) {
        h->count[i] += count;
    } else if (i == h->n && h->n < METRIC_BUCKETS_MAX) {
        h->upto[h->n] = upto;
        h->count[h->n++] = count;
    }
}

void metric_histogram_find(struct slice page, const char *name, struct metric_histogram *out)
{
    struct buf want = {0};
    *out = (struct metric_histogram){0};
    buf_printf(&want, "%s_bucket{", name);
    while (page.n > 0) {
        struct slice text = slice_take_until(&page, '\n');
        char line[256] = {0};
        if (text.n < sizeof(line) && slice_has_prefix(text, buf_slice(&want))) {
            memcpy(line, text.p, text.n);
            const char *bound = strstr(line, "le=\"");
            const char *value = strrchr(line, ' ');
            if (bound && value)
                add_bucket(out, strtod(bound + 4, NULL), strtod(value, NULL));
        }
    }
    buf_fini(&want);
}

static double since(const struct metric_histogram *h, const struct metric_histogram *before,
                    size_t i)
{
    return h->count[i] - (before && before->n == h->n ? before->count[i] : 0);
}

double metric_quantile(const struct metric_histogram *h, const struct metric_histogram *before,
                       double q)
{
    if (h->n == 0 || h->count[h->n - 1] <= 0)
        return -1;
    if (since(h, before, h->n - 1) <= 0) /* no new samples, or the server has restarted */
        before = NULL;
    double rank = q * since(h, before, h->n - 1);
    size_t i = 0;
    while (i + 1 < h->n && since(h, before, i) < rank)
        i++;
    if (i + 1 == h->n) /* the quantile is in the +Inf bucket */
        return i > 0 ? h->upto[i - 1] : -1;
    double low = i > 0 ? h->upto[i - 1] : 0;
    double below = i > 0 ? since(h, before, i - 1) : 0;
    double here = since(h, before, i) - below;
    return here > 0 ? low + (h->upto[i] - low) * (rank - below) / here : h->upto[i];
}

enum rc metric_fetch(struct blocking_loop *loop, struct slice endpoint, const char *name,
                     double *value, struct err *err)
{
    struct fetch_endpoint at;
    struct buf page = {0};
    fetch_endpoint_parse(endpoint, &at);
    enum rc rc = at.tls
                     ? err_set(err, RC_UNSUPPORTED,
                               "%s: cannot read metrics over TLS; use an http:// endpoint", at.text)
                     : fetch_get(loop, &at, &(struct fetch_get_options){"/metrics"},
                                 blocking_deadline(TIMEOUT_MS), &page, err);
    if (rc == RC_OK)
        rc = metric_find(buf_slice(&page), name, value);
    if (rc == RC_NOT_FOUND)
        err_set(err, rc, "could not find: %s", name);
    if (rc != RC_OK)
        err_set(err, rc, "fetch error: %s", rc_text(rc));
    fetch_endpoint_fini(&at);
    buf_fini(&page);
    return rc;
}
