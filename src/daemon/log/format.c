#include "daemon/log/format.h"

#include "core/text/json_write.h"
#include "core/text/time_text.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

static void append_duration(struct buf *b, uint64_t ns)
{
    if (ns >= 1000000000u)
        buf_printf(b, "%.3fs", (double)ns / 1e9);
    else if (ns >= 1000000u)
        buf_printf(b, "%.3fms", (double)ns / 1e6);
    else
        buf_printf(b, "%.1fus", (double)ns / 1e3);
}

/* Return true if the value must be quoted, because it could be mistaken for another key=value pair
 * or log line, or contains terminal control characters. */
static bool needs_quotes(struct slice s)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] <= ' ' || s.p[i] == '"' || s.p[i] == '=' || s.p[i] == 0x7f)
            return true;
    return s.n == 0;
}

static void append_text_value(struct buf *b, const struct log_value *v)
{
    if (v->kind == LOG_KIND_NS)
        append_duration(b, v->u);
    else if (v->kind == LOG_KIND_HEX)
        buf_printf(b, "%" PRIx64, v->u);
    else if (v->kind == LOG_KIND_STR && !needs_quotes(v->s))
        buf_append(b, v->s.p, v->s.n < JSON_LOG_LINE_MAX ? v->s.n : JSON_LOG_LINE_MAX);
    else
        json_put_value(&(struct json_writer){b, JSON_LOG}, NULL, *v);
}

static void append_time(struct buf *b)
{
    struct timespec now;
    char text[TIME_TEXT_MAX];
    clock_gettime(CLOCK_REALTIME, &now);
    time_text(now.tv_sec, "%FT%T", text, sizeof(text));
    buf_printf(b, "%s.%06ldZ", text, now.tv_nsec / 1000);
}

static void format_json(struct buf *b, bool as_etcd, enum log_level level, const char *event,
                        const struct log_pair *pairs)
{
    struct json_writer w = json_begin(b, JSON_LOG);
    JSON_PUT(&w, "level", STR(log_level_name(level)));
    buf_append_u8(json_next(&w, "ts"), '"');
    append_time(w.out);
    buf_append_u8(w.out, '"');
    if (as_etcd) /* parsers of etcd's log require the "caller" key */
        JSON_PUT(&w, "caller", STR("moat"));
    JSON_PUT(&w, "msg", STR(event));
    for (; pairs->name; pairs++) {
        if (pairs->value.kind != LOG_KIND_NS) {
            json_put_value(&w, pairs->name, pairs->value);
            continue;
        }
        buf_append_u8(json_next(&w, pairs->name), '"');
        append_duration(w.out, pairs->value.u);
        buf_append_u8(w.out, '"');
    }
    json_finish_line(&w);
}

static void format_text(struct buf *b, enum log_level level, const char *event,
                        const struct log_pair *pairs)
{
    append_time(b);
    buf_printf(b, "  %-5s  %s", log_level_name(level), event);
    for (; pairs->name; pairs++) {
        buf_printf(b, "  %s=", pairs->name);
        append_text_value(b, &pairs->value);
    }
    buf_append_u8(b, '\n');
}

/* Return true for fatal errors and cluster ID mismatches, which are logged as JSON even in text
 * mode. Start scripts written for etcd expect its default format, JSON, and search the log for
 * these lines. Bitnami's script would wait forever without them. */
static bool is_awaited_as_json(enum log_level level, const struct log_pair *pairs)
{
    for (; pairs->name; pairs++)
        if (pairs->value.kind == LOG_KIND_STR && strcmp(pairs->name, "error") == 0 &&
            slice_eq(pairs->value.s, SLICE_LIT(LOG_CLUSTER_MISMATCH)))
            return true;
    return level == LOG_FATAL;
}

void log_format(struct buf *out, struct log_style style, enum log_level level, const char *event,
                const struct log_pair *pairs)
{
    if (style.json || (style.as_etcd && is_awaited_as_json(level, pairs)))
        format_json(out, style.as_etcd, level, event, pairs);
    else
        format_text(out, level, event, pairs);
}
