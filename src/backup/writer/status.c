/* Shows the writer's state: /metrics, /health, the reports to the members, and a warning in the log
 * while the backup is stale. No text here contains a key or a value. */
#include "backup/writer/inner.h"
#include "backup/writer/reporter.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/metric.h"
#include "core/os/process.h"
#include "core/text/json_write.h"
#include "core/text/url.h"
#include "net/http/fixed_page.h"
#include "net/io/listener.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SCRAPERS_MAX 64u
#define STREAMS_MAX  8u
#define IDLE_MS      120000u
/* The backup is stale when its age exceeds this many times --every, plus STALE_GRACE_MS. */
#define STALE_EVERY    2
#define STALE_GRACE_MS 10000
#define STALE_LOG_MS   60000
#define NEWS_MS        1000 /* the shortest interval between reports */

struct writer_status {
    struct fixed_page page;
    struct io_listener *listeners[CONF_URLS_MAX];
    size_t listeners_n;
    struct reporter *reporter;
    uint32_t writer_id;
    uint64_t report_ns; /* when the next report is due */
    uint64_t news_ns;   /* from when a change is reported at once */
    struct report_news {
        uint64_t confirmed;
        uint64_t failing;
        uint64_t gaps;
        uint64_t timelines;
        int64_t drill_ms;
        int64_t untested_ms;
        int64_t base_ms;
    } reported;
    uint64_t stale_log_ns;
    bool finished;
};

static int64_t age_ms(const struct writer *w)
{
    int64_t since_ms = w->confirmed_ms != 0 ? w->confirmed_ms : w->started_ms;
    return w->now_ms > since_ms ? w->now_ms - since_ms : 0;
}

static bool is_stale(const struct writer *w)
{
    return age_ms(w) > STALE_EVERY * w->config->every_ms + STALE_GRACE_MS;
}

/* After the first base of a timeline, the findings describe the previous timeline until the next
 * listing has ended. */
static bool has_unlisted_timeline(const struct writer *w)
{
    return w->bases.usable && strcmp(w->surveys.found.timeline, w->timeline.id) != 0;
}

static int64_t oldest_revision(const struct writer *w)
{
    return has_unlisted_timeline(w) ? w->confirmed : w->surveys.found.oldest_revision;
}

static uint64_t earlier_timelines(const struct writer *w)
{
    const struct writer_findings *f = &w->surveys.found;
    return f->earlier_timelines + (has_unlisted_timeline(w) && f->oldest_revision != 0);
}

/* Return why the backup is not up to date, or NULL if it is. */
static const char *unhealthy(const struct writer *w)
{
    const char *problem = writer_problem_text(w, WRITER_META);
    if (problem)
        return problem;
    if (!w->surveys.loaded)
        return "the writer is starting";
    if (!w->bases.usable)
        return "the cluster's current revision cannot be restored until a base is uploaded";
    if (!w->has_confirmed || is_stale(w))
        return "the writer has not caught up with the cluster, or the bucket is slow";
    return NULL;
}

/* ---- /metrics and /health ---- */

static void write_metrics(const struct writer *w, struct buf *out)
{
    const struct writer_findings *f = &w->surveys.found;
    const struct {
        const char *name;
        int64_t value; /* in milliseconds if the name ends in _seconds */
        const char *help;
    } rows[] = {
        {"moat_backup_age_seconds", age_ms(w),
         "Time since the backup was last known to hold everything that the cluster had."},
        {"moat_backup_revision", w->confirmed, "Newest revision that the backup can restore."},
        {"moat_backup_oldest_revision", oldest_revision(w),
         "Oldest revision that the current timeline can restore."},
        {"moat_backup_cluster_revision", w->session.cluster_revision,
         "Revision of the cluster at the writer's last linearizable read."},
        {"moat_backup_gaps", (int64_t)f->gaps_total,
         "Number of ranges of revisions that cannot be restored, and are neither pruned nor "
         "accepted."},
        {"moat_backup_lost_revision", f->lost_revision,
         "Last revision of a timeline whose data the cluster has lost, or 0."},
        {"moat_backup_every_seconds", w->config->every_ms, "Value of --every."},
        {"moat_backup_base_every_seconds", w->config->base_every_ms, "Value of --base-every."},
        {"moat_backup_last_base_timestamp_seconds", w->bases.last.time_ms,
         "Unix time of the newest base, or 0."},
        {"moat_backup_last_drill_timestamp_seconds", f->drill.name.time_ms,
         "Unix time of the last drill as this writer reports it, or 0."},
        {"moat_backup_last_drill_success", f->drill.drill.passed,
         "1 if this writer reports that the last drill passed, otherwise 0."},
        {"moat_backup_untested_timeline_timestamp_seconds", f->untested_ms,
         "Unix time at which the current timeline began if the last drill tested an earlier one, "
         "otherwise 0."},
        {"moat_backup_other_writers", f->other_writer[0] != '\0',
         "1 if another writer has recently uploaded to the same target, otherwise 0."},
        {"moat_backup_objects", (int64_t)f->objects, "Number of objects at the last listing."},
        {"moat_backup_size_bytes", (int64_t)f->bytes, "Size of all objects at the last listing."},
        {"moat_backup_errors_total", (int64_t)w->errors, "Total number of failed attempts."},
        {"moat_backup_timelines_total", (int64_t)w->timelines_begun,
         "Total number of timelines that this process has begun."},
        {"moat_backup_uploaded_bytes_total", (int64_t)w->uploaded_bytes,
         "Total size of the logs, marks and bases that this process has uploaded."},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct slice name = slice_str(rows[i].name);
        bool counts = slice_has_suffix(name, SLICE_LIT("_total"));
        metric_family(out, rows[i].name, counts ? METRIC_COUNTER : METRIC_GAUGE, rows[i].help);
        if (slice_has_suffix(name, SLICE_LIT("_seconds")))
            metric_sample_real(out, rows[i].name, "", (double)rows[i].value / 1000);
        else
            metric_sample_signed(out, rows[i].name, "", rows[i].value);
    }
    process_write_metrics(out);
}

static unsigned write_page(void *arg, struct slice path, struct buf *body)
{
    const struct writer *w = arg;
    path = slice_before(path, '?');
    if (slice_is(path, "/metrics")) {
        write_metrics(w, body);
        return 200;
    }
    if (!slice_is(path, "/health")) {
        buf_append_str(body, "Not found. The paths served here are /metrics and /health.\n");
        return 404;
    }
    const char *reason = unhealthy(w);
    JSON_WRITE(body, JSON_GO, "health", STR(reason ? "false" : "true"), "reason",
               STR(reason ? reason : ""));
    buf_append_u8(body, '\n');
    return reason ? 503 : 200;
}

static struct layer *on_accept(void *arg, struct io_conn *conn, struct slice peer)
{
    struct writer *w = arg;
    (void)conn;
    return http_conn_new(
        &(struct http_options){.env = io_loop_env(w->opt->loop->io),
                               .handler = &w->status->page.handler,
                               .limits = {.streams = STREAMS_MAX, .idle_ms = IDLE_MS},
                               .peer.address = peer});
}

static enum rc listen_at(struct writer *w, const struct conf_url *url, struct err *err)
{
    struct writer_status *s = w->status;
    bool socket = conf_url_is_socket(url);
    struct io_listener_options opt = {
        .address = {.kind = socket ? IO_ADDRESS_UNIX : IO_ADDRESS_TCP, .port = url->port},
        .limits = {SCRAPERS_MAX, 0, IO_WRITE_STALL_MS_MAX},
        .arg = w,
        .on_accept = on_accept};
    /* The settings have rejected TLS and addresses that are too long. */
    snprintf(opt.address.host, sizeof(opt.address.host), "%s", url->host);
    snprintf(opt.address.path, sizeof(opt.address.path), "%s", url->path);
    enum rc rc = io_listener_bind(w->opt->loop->io, &opt, &s->listeners[s->listeners_n], err);
    return rc == RC_OK ? io_listener_begin(s->listeners[s->listeners_n++], err) : rc;
}

static uint32_t writer_id(const struct writer *w)
{
    const struct verify_key *key = &w->config->keys.writer_verify;
    AUTO(mem_free_at) char *endpoint = backup_store_endpoint(w->logs.lane.store);
    char host[256] = "";
    (void)gethostname(host, sizeof(host) - 1);
    AUTO(mem_free_at) char *place = mem_printf("%s %s", host, endpoint ? endpoint : "");
    return crc32c(crc32c(0, slice_of(key->key, sizeof(key->key))), slice_str(place));
}

enum rc writer_status_open(struct writer *w, struct err *err)
{
    const struct writer_options *opt = w->opt;
    struct writer_status *s = w->status = mem_zalloc(sizeof(*s));
    fixed_page_init(&s->page, METRIC_CONTENT_TYPE, write_page, w);
    s->writer_id = writer_id(w);
    s->report_ns = writer_after(w, REPORTER_EVERY_MS);
    s->stale_log_ns = writer_after(w, STALE_GRACE_MS);
    s->reporter = reporter_new(&(struct reporter_options){.loop = opt->loop,
                                                          .client_options = opt->client_options,
                                                          .skip_verify = opt->skip_verify,
                                                          .arg = opt->arg,
                                                          .log = w->log});
    if (!*w->config->listen_metrics_urls)
        return RC_OK;
    AUTO(conf_urls_fini) struct conf_urls urls = {0};
    struct err why = {0};
    enum rc rc = conf_urls_parse(slice_str(w->config->listen_metrics_urls), &urls, &why);
    for (size_t i = 0; rc == RC_OK && i < urls.n; i++)
        rc = listen_at(w, &urls.v[i], &why);
    return rc == RC_OK ? rc : err_set(err, RC_INVALID, "--listen-metrics-urls: %s", why.text);
}

/* ---- Reports ---- */

static void send_report(struct writer *w, bool stopped)
{
    const struct writer_findings *f = &w->surveys.found;
    const char *problem = writer_problem_text(w, WRITER_PRUNE);
    struct pb_backup_gap gaps[ARRAY_LEN(f->gaps)];
    for (size_t i = 0; i < f->gaps_n; i++)
        gaps[i] = (struct pb_backup_gap){.first = f->gaps[i].first, .last = f->gaps[i].last};
    const struct pb_backup_report report = {
        .target = slice_str(w->target),
        .marker_id = f->marker_id,
        .writer_id = w->status->writer_id,
        .started_ms = f->oldest_ms != 0 ? f->oldest_ms : w->started_ms,
        .every_ms = w->opt->once ? 0 : w->config->every_ms,
        .base_every_ms = w->config->base_every_ms,
        .oldest_revision = oldest_revision(w),
        .earlier_timelines = earlier_timelines(w),
        .newest_revision = w->confirmed,
        .confirmed_ms = writer_clock_to_system(w, w->confirmed_ms),
        .gaps = gaps,
        .gaps_n = f->gaps_n,
        .gaps_total = f->gaps_total,
        .lost_revision = f->lost_revision,
        .base_ms = w->bases.last.time_ms,
        .drill_ms = f->drill.name.time_ms,
        .drill_passed = f->drill.drill.passed,
        .drill_error = slice_str(f->drill.drill.passed ? "" : f->drill.drill.message),
        .untested_ms = f->untested_ms,
        .error = slice_str(problem ? problem : ""),
        .stopped = stopped};
    reporter_send(w->status->reporter, &report);
}

static void report_if_due(struct writer *w)
{
    struct writer_status *s = w->status;
    const struct writer_findings *f = &w->surveys.found;
    const struct report_news news = {.confirmed = w->has_confirmed && f->oldest_revision != 0,
                                     .failing = writer_problem_text(w, WRITER_PRUNE) != NULL,
                                     .gaps = f->gaps_total,
                                     .timelines = f->earlier_timelines,
                                     .drill_ms = f->drill.name.time_ms,
                                     .untested_ms = f->untested_ms,
                                     .base_ms = w->has_confirmed ? w->bases.last.time_ms : 0};
    bool changed = memcmp(&news, &s->reported, sizeof(news)) != 0;
    if (w->now_ns < (changed ? s->news_ns : s->report_ns))
        return;
    s->reported = news;
    s->news_ns = writer_after(w, NEWS_MS);
    s->report_ns = writer_after(w, writer_clamp(w->config->every_ms, NEWS_MS, REPORTER_EVERY_MS));
    send_report(w, false);
}

void writer_status_step(struct writer *w)
{
    struct writer_status *s = w->status;
    if (!w->opt->once && w->fatal.rc == RC_OK)
        report_if_due(w);
    if (!is_stale(w) || w->now_ns < s->stale_log_ns)
        return;
    s->stale_log_ns = writer_after(w, STALE_LOG_MS);
    log_warn(w->log, "backup.stale", "age", NS(age_ms(w) / 1000 * NS_PER_S), "revision",
             I64(w->confirmed), "why", STR(unhealthy(w)));
}

bool writer_status_finish(struct writer *w)
{
    struct writer_status *s = w->status;
    /* A start with a wrong target must not leave a report of a backup that does not exist. */
    if (!s->finished && w->confirmed != 0)
        send_report(w, true);
    s->finished = true;
    return !reporter_busy(s->reporter) || w->problems[WRITER_CLUSTER].err.rc != RC_OK;
}

void writer_status_close(struct writer *w)
{
    struct writer_status *s = w->status;
    if (!s)
        return;
    reporter_free(s->reporter);
    for (size_t i = 0; i < s->listeners_n; i++)
        io_listener_close(s->listeners[i]);
    if (s->listeners_n > 0) /* the scrapers' connections use s->page */
        io_loop_close_conns(w->opt->loop->io);
    free(s);
    w->status = NULL;
}
