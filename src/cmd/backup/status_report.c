#include "cmd/backup/status_report.h"

#include "core/text/gotext.h"
#include "core/text/json_write.h"
#include "core/text/time_span.h"
#include "core/text/time_text.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---- Times ---- */

static int64_t since(const struct backup_status_report *r, int64_t time_ms)
{
    return r->now_ms > time_ms ? r->now_ms - time_ms : 0;
}

static void append_ago(const struct backup_status_report *r, int64_t time_ms, struct buf *out)
{
    time_span_append(since(r, time_ms), out);
    buf_append_str(out, " ago");
}

static void append_date(int64_t time_ms, struct buf *out)
{
    char text[TIME_TEXT_MAX];
    time_text(time_ms / 1000, "%e %b %H:%M UTC", text, sizeof(text));
    buf_append_str(out, text + (*text == ' '));
}

/* The timeline that the summary's revision and age refer to, or NULL. */
static const struct backup_timeline_summary *restorable(const struct backup_summary *s)
{
    for (size_t i = 0; i < s->timelines_n; i++)
        if (s->timelines[i].ranges_n > 0)
            return &s->timelines[i];
    return NULL;
}

/* ---- Findings ---- */

struct findings {
    const struct backup_status_report *report;
    struct buf *out;
    struct json_writer *json; /* NULL for text */
    struct buf message;       /* of the next finding */
    struct buf fix;
    size_t n;
};

static void emit(struct findings *f, const char *id)
{
    if (f->json) {
        JSON_PUT_OBJECT(f->json, NULL, "id", STR(id), "message", BYTES(buf_slice(&f->message)),
                        "fix", BYTES(buf_slice(&f->fix)));
    } else {
        buf_printf(f->out, "%sProblem: %.*s.\n", f->n ? "" : "\n", (int)f->message.n, f->message.p);
        if (f->fix.n > 0)
            buf_printf(f->out, "  %.*s\n", (int)f->fix.n, f->fix.p);
    }
    buf_clear(&f->message);
    buf_clear(&f->fix);
    f->n++;
}

static void suggest_writer(struct findings *f)
{
    buf_append_str(&f->fix, "Check the writer's log (journalctl -u moat-backup), or ");
    buf_append_slice(&f->fix, f->report->start_writer);
}

static void find_missing_base(struct findings *f)
{
    const struct backup_summary *s = f->report->summary;
    if (s->timelines_n > 0 && s->timelines[0].ranges_n > 0)
        return;
    if (s->timelines_n == 0)
        buf_append_str(&f->message, "the backup has no usable base, so nothing can be restored");
    else
        buf_printf(&f->message,
                   "the current timeline %s has no usable base, so its revisions cannot be "
                   "restored%s",
                   s->timelines[0].timeline->id,
                   s->timelines[0].timeline->objects[BACKUP_MANIFEST].n > 0
                       ? ""
                       : "; the writer may still be uploading the base");
    suggest_writer(f);
    emit(f, "no-base");
}

static void find_age(struct findings *f)
{
    const struct backup_status_report *r = f->report;
    const struct backup_summary *s = r->summary;
    char time[BACKUP_TIME_MAX];
    if (s->revision == 0 || r->max_age_ms == 0)
        return;
    if (s->complete_ms > r->now_ms + BACKUP_STATUS_SKEW_MS) {
        buf_printf(&f->message,
                   "the age is unknown, because the backup's newest time, %s, is in the future",
                   backup_time_text(s->complete_ms, time));
        buf_append_str(&f->fix, "Check the clocks of this machine and of the writer: timedatectl");
        emit(f, "clock");
        return;
    }
    if (s->complete_ms > 0 && since(r, s->complete_ms) <= r->max_age_ms)
        return;
    if (s->complete_ms == 0) {
        buf_append_str(&f->message,
                       "the backup is stale: the writer has not caught up with the cluster");
    } else {
        buf_append_str(&f->message, "the backup is stale: it was last known to be complete ");
        append_ago(r, s->complete_ms, &f->message);
        buf_append_str(&f->message, ", and --max-age is ");
        go_duration(r->max_age_ms < INT64_MAX / 1000000 ? r->max_age_ms * 1000000 : INT64_MAX,
                    &f->message);
    }
    suggest_writer(f);
    emit(f, "stale");
}

static void suggest_accepting(struct findings *f, int64_t time_ms)
{
    char time[BACKUP_TIME_MAX];
    buf_printf(&f->fix,
               "%sTo accept this loss and all earlier ones, put this line in backup.yaml, and "
               "restart the writer:\n"
               "    accept-gaps-before: %s",
               f->fix.n > 0 ? "\n  " : "", backup_time_text_ms(time_ms + 1, time));
}

static void find_lost_data(struct findings *f)
{
    const struct backup_summary *s = f->report->summary;
    if (!s->lost)
        return;
    buf_append_str(&f->message, s->loss.text);
    buf_printf(&f->fix,
               "Restore the cluster with --timeline %s (docs/howto/backup-and-restore.md).",
               s->lost->timeline->id);
    suggest_accepting(f, s->loss_ms);
    emit(f, "data-lost");
}

static void find_damage(struct findings *f)
{
    const struct backup_catalog *c = f->report->catalog;
    const struct backup_summary *s = f->report->summary;
    for (size_t i = s->accepted_n; i < s->gaps_n; i++) {
        buf_append_str(&f->message, "gap: ");
        backup_gap_describe(&s->gaps[i], &f->message);
        if (s->gaps[i].cause == BACKUP_CAUSE_COMPACTED)
            buf_append_str(&f->fix,
                           "To prevent such gaps, make the cluster's "
                           "--auto-compaction-retention longer than an outage of the writer. "
                           "If they are expected, set accept-compaction-gaps: true.");
        else if (s->gaps[i].unpruned_ms != 0)
            buf_append_str(
                &f->fix,
                "Check the bucket's lifecycle rules, and which accounts may delete objects.");
        else if (s->gaps[i].first > s->revision)
            suggest_writer(f);
        /* Accepting a gap must not also release lost data to prune. */
        if (s->gaps[i].ended_ms != INT64_MAX && !s->lost)
            suggest_accepting(f, s->gaps[i].ended_ms);
        emit(f, "gap");
    }
    for (size_t i = 0; i < BACKUP_CATALOG_PROBLEMS_MAX && c->problems[i]; i++) {
        buf_append_str(&f->message, c->problems[i]);
        if (i + 1 == c->problems_n)
            buf_append_str(&f->fix,
                           "Put back a good, readable copy of each object, or else delete the "
                           "damaged ones. Check who can write to the backup.");
        emit(f, "damaged");
    }
    if (c->problems_n > BACKUP_CATALOG_PROBLEMS_MAX) {
        buf_printf(&f->message, "%" PRIu64 " more objects are damaged",
                   c->problems_n - BACKUP_CATALOG_PROBLEMS_MAX);
        emit(f, "damaged");
    }
}

static void find_drill(struct findings *f)
{
    const struct backup_status_report *r = f->report;
    const struct backup_header *drill = &r->summary->drill;
    char name[BACKUP_NAME_MAX];
    char time[BACKUP_TIME_MAX];
    if (drill->name.time_ms > r->now_ms + BACKUP_STATUS_SKEW_MS) {
        buf_printf(&f->message,
                   "the last drill's time, %s, is in the future, so its age is unknown",
                   backup_time_text(drill->name.time_ms, time));
        buf_printf(
            &f->fix,
            "Check this machine's clock. If it is correct, delete the object %s and the other "
            "drills of that time, and correct the clock of the machine that runs the drills.",
            backup_name_text(&drill->name, name));
        emit(f, "clock");
    }
    if (drill->name.time_ms > 0 && !drill->drill.passed) {
        buf_printf(&f->message, "the last drill failed: %s", drill->drill.message);
        buf_printf(&f->fix, "Fix the cause, and repeat the drill: %.*s", (int)r->drill_command.n,
                   r->drill_command.p);
        emit(f, "drill-failed");
    }
}

/* The finding ends when one of the two writers has been silent for longer than a running one is. */
static void find_two_clusters(struct findings *f)
{
    const struct backup_summary *s = f->report->summary;
    const struct backup_timeline_summary *other =
        s->timelines_n > 0 ? backup_concurrent_cluster(s, s->timelines) : NULL;
    if (!other)
        return;
    int64_t silence_ms = llabs(f->report->now_ms - other->active_ms);
    if (silence_ms > BACKUP_STATUS_SKEW_MS && silence_ms > f->report->max_age_ms)
        return;
    buf_printf(&f->message,
               "two clusters are backed up to this URL: cluster ID %" PRIx64
               " in timeline %s, and cluster ID %" PRIx64 " in timeline %s",
               s->timelines[0].newest.cluster_id, s->timelines[0].timeline->id,
               other->newest.cluster_id, other->timeline->id);
    buf_append_str(&f->fix,
                   "Stop one writer, and run `moat backup init` with another URL for its cluster.");
    emit(f, "two-clusters");
}

static size_t append_findings(const struct backup_status_report *r, struct buf *out,
                              struct json_writer *json)
{
    struct findings f = {.report = r, .out = out, .json = json};
    find_missing_base(&f);
    find_lost_data(&f);
    find_age(&f);
    find_damage(&f);
    find_drill(&f);
    find_two_clusters(&f);
    buf_fini(&f.message);
    buf_fini(&f.fix);
    return f.n;
}

/* ---- Text ---- */

static void append_headline(const struct backup_status_report *r, struct buf *out)
{
    const struct backup_summary *s = r->summary;
    const struct backup_timeline_summary *t = restorable(s);
    buf_append_str(out, t ? "Restorable: " : "Restorable: nothing");
    if (t) {
        backup_revisions_describe(s->first_revision, s->revision, out);
        buf_append_str(out, " (");
        append_date(t->ranges[0].first_ms, out);
        buf_append_str(out, " to ");
        append_ago(r, s->complete_ms ? s->complete_ms : t->ranges[t->ranges_n - 1].last_ms, out);
        buf_append_u8(out, ')');
        if (s->earlier_timelines > 0)
            buf_printf(out, " and %zu earlier timeline%s", s->earlier_timelines,
                       s->earlier_timelines == 1 ? "" : "s");
        if (s->gaps_n == 0)
            buf_append_str(out, ", no gaps");
        else
            buf_printf(out, ", %zu gap%s", s->gaps_n, s->gaps_n == 1 ? "" : "s");
    }
    buf_append_str(out, ". Last drill: ");
    if (s->drill.name.time_ms == 0) {
        buf_append_str(out, "never.\n");
        return;
    }
    append_ago(r, s->drill.name.time_ms, out);
    buf_append_str(out, s->drill.drill.passed ? ", passed" : ", failed");
    if (backup_untested_since_ms(s) != 0)
        buf_printf(out, "%s it tested the earlier timeline %s",
                   s->drill.drill.passed ? ", but" : ";", s->drill.drill.timeline);
    buf_append_str(out, ".\n");
}

static void append_cluster_change(const struct backup_summary *s, struct buf *out)
{
    const struct backup_timeline_summary *earlier =
        s->timelines_n > 0 ? backup_earlier_cluster(s, s->timelines) : NULL;
    if (earlier && backup_concurrent_cluster(s, s->timelines))
        buf_append_str(
            out,
            "Note: two clusters were backed up at the same time, so a restore needs --timeline.\n");
    else if (earlier)
        buf_printf(out,
                   "Note: the current timeline is from another cluster ID (%" PRIx64
                   ") than timeline %s (%" PRIx64 "). This is expected after a restore; otherwise, "
                   "check the writer's endpoints.\n",
                   s->timelines[0].newest.cluster_id, earlier->timeline->id,
                   earlier->newest.cluster_id);
}

static void append_timeline(const struct backup_timeline_summary *t, bool current, struct buf *out)
{
    char first[BACKUP_TIME_MAX];
    char last[BACKUP_TIME_MAX];
    buf_printf(out, "Timeline %s%s: %zu base%s", t->timeline->id, current ? " (current)" : "",
               t->bases_n, t->bases_n == 1 ? "" : "s");
    if (t->bases_n > 0 && t->origin.cause != BACKUP_CAUSE_FIRST)
        buf_printf(out, "; it began because %s", backup_cause_text(t->origin.cause));
    buf_append_u8(out, '\n');
    for (size_t i = 0; i < t->ranges_n; i++) {
        buf_append_str(out, "  ");
        backup_revisions_describe(t->ranges[i].first, t->ranges[i].last, out);
        /* Rounded up, so that --time accepts the first time as it is shown. */
        buf_printf(out, ", from %s to %s\n", backup_time_text(t->ranges[i].first_ms + 999, first),
                   backup_time_text(t->ranges[i].last_ms + 999, last));
    }
}

void backup_status_timelines(const struct backup_summary *s, struct buf *out)
{
    for (size_t i = 0; i < s->timelines_n; i++)
        append_timeline(&s->timelines[i], i == 0, out);
}

size_t backup_status_text(const struct backup_status_report *r, struct buf *out)
{
    const struct backup_catalog *c = r->catalog;
    const struct backup_summary *s = r->summary;
    append_headline(r, out);
    buf_printf(out, "Backup: %s (%s, %" PRIu64 " object%s, ", backup_store_url(c->opt.store),
               c->opt.keys->plaintext ? "NOT encrypted" : "encrypted", c->objects,
               c->objects == 1 ? "" : "s");
    go_size(c->bytes, out);
    buf_append_str(out, ")\n");
    if (s->revision > 0) {
        buf_append_str(out, s->complete_ms ? "Age: " : "Age: unknown");
        if (s->complete_ms)
            time_span_append(since(r, s->complete_ms), out);
        buf_append_str(out, ". Last base: ");
        append_ago(r, s->base_ms, out);
        buf_append_str(out, ".\n");
    }
    backup_status_timelines(s, out);
    for (size_t i = 0; i < s->accepted_n; i++) {
        buf_append_str(out, "Accepted gap: ");
        backup_gap_describe(&s->gaps[i], out);
        buf_append_str(out, ".\n");
    }
    append_cluster_change(s, out);
    if (r->unread > 0)
        buf_printf(out,
                   "Not read: %" PRIu64
                   " older or large object%s. To verify all objects, add --verify.\n",
                   r->unread, r->unread == 1 ? "" : "s");
    return append_findings(r, out, NULL);
}

/* ---- JSON ---- */

static void put_time(struct json_writer *w, const char *name, int64_t time_ms)
{
    char text[BACKUP_TIME_MAX];
    if (time_ms == 0)
        JSON_PUT_RAW(w, name, "null");
    else
        json_put_value(w, name, STR(backup_time_text_ms(time_ms, text)));
}

static void put_timeline(struct json_writer *w, const struct backup_timeline_summary *t)
{
    json_begin_object(w, NULL);
    JSON_PUT(w, "id", STR(t->timeline->id), "cluster_id", HEX64(t->newest.cluster_id), "cause",
             STR(backup_cause_word(t->origin.cause)), "previous_timeline", STR(t->origin.timeline),
             "bases", U64(t->bases_n));
    json_begin_array(w, "ranges");
    for (size_t i = 0; i < t->ranges_n; i++) {
        json_begin_object(w, NULL);
        JSON_PUT(w, "first_revision", I64(t->ranges[i].first), "last_revision",
                 I64(t->ranges[i].last));
        put_time(w, "first_time", t->ranges[i].first_ms);
        put_time(w, "last_time", t->ranges[i].last_ms);
        json_end(w);
    }
    json_end(w);
    json_end(w);
}

static void put_drill(struct json_writer *w, const struct backup_summary *s)
{
    const struct backup_header *h = &s->drill;
    if (h->name.time_ms == 0) {
        JSON_PUT_RAW(w, "last_drill", "null");
        return;
    }
    json_begin_object(w, "last_drill");
    put_time(w, "time", h->name.time_ms);
    JSON_PUT(w, "passed", BOOL(h->drill.passed), "timeline", STR(h->drill.timeline), "revision",
             I64(h->drill.revision), "message", STR(h->drill.message), "earlier_timeline",
             BOOL(backup_untested_since_ms(s) != 0));
    json_end(w);
}

size_t backup_status_json(const struct backup_status_report *r, struct buf *out)
{
    const struct backup_catalog *c = r->catalog;
    const struct backup_summary *s = r->summary;
    struct json_writer w = json_begin(out, JSON_GO);
    JSON_PUT(&w, "target", STR(backup_store_url(c->opt.store)), "encrypted",
             BOOL(!c->opt.keys->plaintext), "first_revision", I64(s->first_revision),
             "last_revision", I64(s->revision));
    if (s->complete_ms)
        JSON_PUT_RAW(&w, "age_seconds", "%.3f", (double)since(r, s->complete_ms) / 1000);
    else
        JSON_PUT_RAW(&w, "age_seconds", "null");
    put_time(&w, "last_base_time", s->base_ms);
    put_drill(&w, s);
    JSON_PUT(&w, "objects", U64(c->objects), "bytes", U64(c->bytes), "unread_objects",
             U64(r->unread), "damaged_objects", U64(c->problems_n));
    json_begin_array(&w, "timelines");
    for (size_t i = 0; i < s->timelines_n; i++)
        put_timeline(&w, &s->timelines[i]);
    json_end(&w);
    json_begin_array(&w, "gaps");
    for (const struct backup_gap *gap = s->gaps; gap && gap < s->gaps + s->gaps_n; gap++)
        JSON_PUT_OBJECT(&w, NULL, "timeline", STR(gap->timeline), "first_revision", I64(gap->first),
                        "last_revision", I64(gap->last), "cause",
                        STR(backup_cause_word(gap->cause)), "accepted",
                        BOOL(gap < s->gaps + s->accepted_n));
    json_end(&w);
    json_begin_array(&w, "findings");
    size_t findings = append_findings(r, out, &w);
    json_end(&w);
    JSON_PUT(&w, "ok", BOOL(findings == 0));
    json_finish_line(&w);
    return findings;
}
