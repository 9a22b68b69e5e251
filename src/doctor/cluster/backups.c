/* Merges the sources, and prints the result. The rules are in backup_rules.c. */
#include "doctor/cluster/backups.h"

#include "core/base/must.h"
#include "core/base/text.h"
#include "core/text/time_span.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---- Collecting ---- */

static void take_facts(struct known_backup *k, const struct pb_backup_report *r, int64_t now_ms)
{
    const int64_t existed_ms = backup_report_since_ms(r, r->started_ms, now_ms);
    k->facts = *r;
    backup_report_id(r, k->id);
    k->age_ms = backup_report_since_ms(r, r->confirmed_ms, now_ms);
    k->base_age_ms = backup_report_since_ms(r, r->base_ms, now_ms);
    k->drill_age_ms = backup_report_since_ms(r, r->drill_ms, now_ms);
    k->untested_age_ms = backup_report_since_ms(r, r->untested_ms, now_ms);
    k->stale = backup_report_is_stale(r, now_ms);
    k->base_overdue =
        r->base_every_ms > 0 && k->base_age_ms > 2 * r->base_every_ms + BACKUP_REPORT_BASE_GRACE_MS;
    k->drill_overdue = (k->drill_age_ms >= 0 ? k->drill_age_ms : existed_ms) > BACKUPS_DRILL_MS ||
                       k->untested_age_ms > BACKUPS_DRILL_MS;
}

static struct known_backup *find_or_add(struct backups *b, const struct pb_backup_report *r,
                                        size_t max)
{
    for (size_t i = 0; i < b->n; i++)
        if (backup_report_same(&b->v[i].facts, r))
            return &b->v[i];
    return b->n < max ? &b->v[b->n++] : NULL;
}

/* A member that the writer cannot reach has an old report, so the newest one counts. */
static void take_report(struct backups *b, const struct pb_backup_report *r, int64_t now_ms)
{
    struct known_backup *k = backup_report_check(r) ? NULL : find_or_add(b, r, BACKUP_REPORTS_MAX);
    if (!k || (k->reported && k->silence_ms <= backup_report_silence_ms(r, now_ms)))
        return;
    *k = (struct known_backup){.reported = true,
                               .host = r->host,
                               .error = r->error,
                               .silence_ms = backup_report_silence_ms(r, now_ms),
                               .stopped = r->stopped,
                               .writer_down = backup_report_writer_is_down(r, now_ms)};
    take_facts(k, r, now_ms);
}

static void take_bucket(struct backups *b)
{
    struct pb_backup_report r = b->bucket->report;
    struct known_backup *k = find_or_add(b, &r, BACKUPS_MAX);
    must(k);           /* the reports leave one entry free */
    if (k->reported) { /* the writer's flags may override the file's schedule */
        r.every_ms = k->facts.every_ms;
        r.base_every_ms = k->facts.base_every_ms;
        r.started_ms = r.started_ms ? r.started_ms : k->facts.started_ms;
    }
    k->from_bucket = true;
    take_facts(k, &r, r.received_ms);
}

static enum backups_source source_of(const struct survey_server *s)
{
    if (s->backups)
        return BACKUPS_LISTED;
    if (s->backups_unsupported)
        return BACKUPS_UNSUPPORTED;
    return s->backups_denied ? BACKUPS_DENIED : BACKUPS_UNANSWERED;
}

static int by_target(const void *x, const void *y)
{
    const struct known_backup *a = x;
    const struct known_backup *b = y;
    const int order = slice_cmp(a->facts.target, b->facts.target);
    return order != 0 ? order : strcmp(a->id, b->id);
}

void backups_collect(const struct survey_result *r, const struct bucket_reading *bucket,
                     struct backups *out)
{
    *out = (struct backups){.bucket = bucket};
    for (size_t i = 0; r && i < r->servers_n; i++) {
        const struct survey_server *s = &r->servers[i];
        const uint64_t cluster_id = s->status.header->cluster_id;
        if (cluster_id != 0 && r->cluster_id != 0 && cluster_id != r->cluster_id)
            continue;
        out->members = source_of(s) > out->members ? source_of(s) : out->members;
        for (size_t k = 0; s->backups && k < s->backups->reports_n; k++)
            take_report(out, &s->backups->reports[k], s->backups->now_ms);
    }
    if (bucket && bucket->failure.rc == RC_OK)
        take_bucket(out);
    qsort(out->v, out->n, sizeof(*out->v), by_target);
    for (size_t i = 1; i < out->n; i++)
        if (slice_eq(out->v[i - 1].facts.target, out->v[i].facts.target))
            out->v[i - 1].shares_target = out->v[i].shares_target = true;
}

/* ---- Printing ---- */

static uint64_t count_gaps(const struct pb_backup_report *r)
{
    return r->gaps_total > r->gaps_n ? r->gaps_total : r->gaps_n;
}

void backups_append_gaps(const struct pb_backup_report *facts, struct buf *out)
{
    const uint64_t n = count_gaps(facts);
    if (n == 0)
        buf_append_str(out, "no gaps");
    else
        buf_printf(out, "%" PRIu64 " gap%s", n, n == 1 ? "" : "s");
    if (facts->gaps_n > 0)
        buf_printf(out, " (%srevisions %" PRId64 " to %" PRId64 ")",
                   n == 1 ? "" : "newest: ", facts->gaps[facts->gaps_n - 1].first,
                   facts->gaps[facts->gaps_n - 1].last);
}

static void append_shown(struct slice text, struct buf *out)
{
    char shown[BACKUP_REPORT_TEXT_MAX * TEXT_SHOWN_MAX];
    text_show(text, shown, sizeof(shown));
    buf_append_str(out, shown);
}

static void append_revisions(const struct pb_backup_report *r, struct buf *out)
{
    if (r->oldest_revision == r->newest_revision)
        buf_printf(out, ": revision %" PRId64, r->newest_revision);
    else
        buf_printf(out, ": revisions %" PRId64 " to %" PRId64, r->oldest_revision,
                   r->newest_revision);
    if (r->earlier_timelines > 0)
        buf_printf(out, " and %" PRIu64 " earlier timeline%s", r->earlier_timelines,
                   r->earlier_timelines == 1 ? "" : "s");
}

static void print_backup(const struct known_backup *k, struct buf *out)
{
    buf_append_str(out, "Backup ");
    append_shown(k->facts.target, out);
    if (k->age_ms < 0) {
        buf_append_str(out, ": nothing confirmed yet");
    } else {
        append_revisions(&k->facts, out);
        buf_append_str(out, ", age ");
        time_span_append(k->age_ms, out);
    }
    buf_append_str(out, ", ");
    backups_append_gaps(&k->facts, out);
    buf_append_str(out, ". Last drill: ");
    if (k->drill_age_ms < 0) {
        buf_append_str(out, "never");
    } else {
        time_span_append(k->drill_age_ms, out);
        buf_append_str(out, k->facts.drill_passed ? " ago, passed" : " ago, failed");
        buf_append_str(out, k->untested_age_ms >= 0 ? ", but it tested an earlier timeline" : "");
        /* A report has no signature, whereas a drill in the bucket has been verified. */
        buf_append_str(out, k->from_bucket ? "" : " (reported by the writer, not verified)");
    }
    buf_printf(out, ". ID: %s.\n", k->id);
}

void backups_print(const struct backups *b, struct buf *out)
{
    for (size_t i = 0; i < b->n; i++)
        print_backup(&b->v[i], out);
}

static void put_seconds(struct json_writer *w, const char *name, int64_t ms)
{
    if (ms < 0)
        JSON_PUT_RAW(w, name, "null");
    else
        json_put_value(w, name, I64(ms / 1000));
}

static void write_backup(const struct known_backup *k, struct json_writer *w)
{
    const struct pb_backup_report *r = &k->facts;
    json_begin_object(w, NULL);
    JSON_PUT(w, "id", STR(k->id), "target", BYTES(r->target), "source",
             STR(k->from_bucket ? "bucket" : "report"), "oldest_revision", I64(r->oldest_revision),
             "newest_revision", I64(r->newest_revision), "earlier_timelines",
             U64(r->earlier_timelines), "gaps_total", U64(count_gaps(r)));
    json_begin_array(w, "gaps");
    for (size_t i = 0; i < r->gaps_n; i++)
        JSON_PUT_OBJECT(w, NULL, "first", I64(r->gaps[i].first), "last", I64(r->gaps[i].last));
    json_end(w);
    put_seconds(w, "age_seconds", k->age_ms);
    put_seconds(w, "base_age_seconds", k->base_age_ms);
    put_seconds(w, "drill_age_seconds", k->drill_age_ms);
    JSON_PUT(w, "drill_passed", BOOL(k->drill_age_ms >= 0 && r->drill_passed),
             "drill_earlier_timeline", BOOL(k->untested_age_ms >= 0));
    if (k->reported)
        JSON_PUT_OBJECT(w, "writer", "host", BYTES(k->host), "report_age_seconds",
                        I64(k->silence_ms / 1000), "stopped", BOOL(k->stopped), "error",
                        BYTES(k->error));
    json_end(w);
}

void backups_write_json(const struct backups *b, struct json_writer *w)
{
    json_begin_array(w, "backups");
    for (size_t i = 0; i < b->n; i++)
        write_backup(&b->v[i], w);
    json_end(w);
}
