#include "wire/catch_up.h"

#include "core/base/metric.h"
#include "core/text/gotext.h"
#include "core/text/progress_text.h"

#include <inttypes.h>
#include <stdio.h>

#define ID_LABEL   "member_id=\"%" PRIx64 "\",source=\""
#define DIGITS_MAX 19u

static const struct {
    const char *name;
    size_t offset;
    const char *help;
} gauges[] = {
    {"moat_catch_up_received", offsetof(struct catch_up, received),
     "Snapshot bytes or log entries that a joining member has received."},
    {"moat_catch_up_size", offsetof(struct catch_up, size),
     "Snapshot bytes or log entries that a joining member needs."},
    {"moat_catch_up_remaining_seconds", offsetof(struct catch_up, left_s),
     "Estimated time until a joining member has received them; 0 if unknown."},
    {"moat_catch_up_stalled_seconds", offsetof(struct catch_up, stalled_s),
     "Time since a joining member last made progress; 0 unless it has stalled."},
    {"moat_catch_up_bytes", offsetof(struct catch_up, bytes),
     "Bytes that have been transferred to a joining member."},
};

void catch_up_write_metrics(const struct catch_up *v, size_t n, struct buf *out)
{
    for (size_t g = 0; n > 0 && g < ARRAY_LEN(gauges); g++) {
        metric_family(out, gauges[g].name, METRIC_GAUGE, gauges[g].help);
        for (const struct catch_up *c = v; c < v + n; c++) {
            AUTO(buf_fini) struct buf labels = {0};
            uint64_t value;
            memcpy(&value, (const char *)c + gauges[g].offset, sizeof(value));
            buf_printf(&labels, ID_LABEL "%s\",", c->id, c->from_log ? "log" : "snapshot");
            metric_label(&labels, "member", c->name);
            buf_append_u8(&labels, '\0');
            metric_sample(out, gauges[g].name, (const char *)labels.p, value);
        }
    }
}

/* Return the rest of the first line with this prefix, or an empty slice. */
static struct slice find_line(struct slice page, struct slice prefix)
{
    while (page.n > 0) {
        struct slice line = slice_take_until(&page, '\n');
        if (slice_has_prefix(line, prefix))
            return slice_skip(line, prefix.n);
    }
    return (struct slice){0};
}

/* `rest` has the form: log",member="NAME"} VALUE */
static bool read_sample(struct slice rest, struct catch_up *c, uint64_t *value)
{
    c->from_log = slice_is(slice_take_until(&rest, '"'), "log");
    (void)slice_take_until(&rest, '"');
    size_t digits = 0;
    while (digits < rest.n && rest.p[rest.n - 1 - digits] != ' ')
        digits++;
    if (digits == 0 || digits > DIGITS_MAX || rest.n < digits + strlen("\"} "))
        return false;
    c->name = slice_of(rest.p, rest.n - digits - strlen("\"} "));
    *value = 0;
    for (const uint8_t *p = rest.p + rest.n - digits; p < rest.p + rest.n; p++) {
        if (*p < '0' || *p > '9')
            return false;
        *value = *value * 10 + (uint64_t)(*p - '0');
    }
    return true;
}

bool catch_up_find(struct slice page, uint64_t id, struct catch_up *out)
{
    struct catch_up c = {.id = id};
    for (size_t g = 0; g < ARRAY_LEN(gauges); g++) {
        char prefix[96];
        uint64_t value;
        snprintf(prefix, sizeof(prefix), "%s{" ID_LABEL, gauges[g].name, id);
        if (!read_sample(find_line(page, slice_str(prefix)), &c, &value))
            return false;
        memcpy((char *)&c + gauges[g].offset, &value, sizeof(value));
    }
    *out = c;
    return true;
}

void catch_up_describe(const struct catch_up *c, struct buf *out)
{
    bool complete = c->size > 0 && c->received >= c->size;
    bool estimated = c->left_s > 0 && c->stalled_s == 0 && !complete;
    if (c->stalled_s > 0) {
        buf_printf(out, "stalled for %" PRIu64 " s after receiving ", c->stalled_s);
    } else if (!c->from_log && c->size == 0) {
        buf_append_str(out, "waiting for the snapshot");
        return;
    } else {
        buf_printf(out, "%s the %s: ",
                   !complete     ? "receiving"
                   : c->from_log ? "applying"
                                 : "installing",
                   c->from_log ? "log" : "snapshot");
    }
    if (c->from_log) {
        go_size(c->bytes, out);
        buf_append_str(out, ", ");
    }
    /* left_s is already rounded up, and progress_text would round it up again. */
    progress_text(c->from_log ? "entries" : NULL, c->received, c->size,
                  estimated ? (double)c->left_s - 0.5 : -1, out);
}
