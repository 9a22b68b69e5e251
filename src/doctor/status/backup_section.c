#include "doctor/status/backup_section.h"

#include "doctor/status/html.h"
#include "doctor/status/sections.h"

/* Open a fact. Only a fact that needs attention gets a color and a symbol. */
static void begin_fact(const char *name, enum verdict_level level, struct buf *out)
{
    buf_printf(out, "<div><dt>%s</dt><dd", name);
    if (level == VERDICT_UNKNOWN) {
        buf_append_u8(out, '>');
        return;
    }
    buf_printf(out, " class=\"tone %s\">", section_class(level));
    section_icon(level, out);
}

static void end_fact(struct buf *out)
{
    buf_append_str(out, "</dd></div>");
}

static void append_ago(int64_t ms, struct buf *out)
{
    html_span((uint64_t)ms / 1000, out);
    buf_append_str(out, " ago");
}

static void append_revisions(int64_t first, int64_t last, struct buf *out)
{
    html_count((uint64_t)first, out);
    if (first == last)
        return;
    buf_append_str(out, " to ");
    html_count((uint64_t)last, out);
}

static void append_target(const struct view_backup *b, struct buf *out)
{
    buf_append_str(out, "<div class=target><dt>Target</dt><dd><code>");
    html_text(b->target, SECTION_KEY_MAX, out);
    buf_append_str(out, "</code><small>");
    if (b->id.n > 0) {
        buf_append_str(out, "ID ");
        html_text(b->id, SECTION_NAME_MAX, out);
        buf_append_str(out, ". ");
    }
    if (b->host.n > 0) {
        buf_append_str(out, "Writer on <bdi>");
        html_text(b->host, SECTION_NAME_MAX, out);
        buf_append_str(out, b->writer_down ? "</bdi> is down. " : "</bdi>. ");
    }
    if (b->read_s > 0) {
        buf_append_str(out, "Read from the target at ");
        html_time(b->read_s, HTML_TIME_OF_DAY, out);
        buf_append_u8(out, '.');
    }
    buf_append_str(out, "</small>");
    end_fact(out);
}

static void append_age(const struct view_backup *b, struct buf *out)
{
    begin_fact("Age",
               b->stale || b->writer_down    ? VERDICT_BAD
               : b->failing || b->age_ms < 0 ? VERDICT_WARNING
                                             : VERDICT_GOOD,
               out);
    if (b->age_ms < 0)
        buf_append_str(out, "Nothing confirmed");
    else
        html_span((uint64_t)b->age_ms / 1000, out);
    end_fact(out);
    begin_fact("Revisions", VERDICT_UNKNOWN, out);
    if (b->newest_revision > 0)
        append_revisions(b->oldest_revision, b->newest_revision, out);
    else
        buf_append_str(out, HTML_DASH);
    if (b->earlier_timelines > 0) {
        buf_append_str(out, "<small>and ");
        html_count(b->earlier_timelines, out);
        buf_printf(out, " earlier timeline%s</small>", b->earlier_timelines == 1 ? "" : "s");
    }
    end_fact(out);
}

static void append_gaps(const struct view_backup *b, struct buf *out)
{
    begin_fact("Gaps", b->gaps > 0 ? VERDICT_WARNING : VERDICT_UNKNOWN, out);
    if (b->gaps == 0)
        buf_append_str(out, "None");
    else
        html_count(b->gaps, out);
    if (b->gap_last > 0) {
        buf_append_str(out, b->gaps > 1 ? "<small>Newest: revisions " : "<small>Revisions ");
        append_revisions(b->gap_first, b->gap_last, out);
        buf_append_str(out, "</small>");
    }
    end_fact(out);
}

static void append_drill(const struct view_backup *b, struct buf *out)
{
    const bool ran = b->drill_age_ms >= 0;
    begin_fact("Last drill",
               ran && !b->drill_passed ? VERDICT_BAD
               : b->drill_overdue      ? VERDICT_WARNING
                                       : VERDICT_UNKNOWN,
               out);
    buf_append_str(out, !ran ? "Never" : b->drill_passed ? "Passed " : "Failed ");
    if (ran)
        append_ago(b->drill_age_ms, out);
    if (b->drill_earlier_timeline)
        buf_append_str(out, "<small>It tested an earlier timeline.</small>");
    if (ran && b->read_s == 0)
        buf_append_str(out, "<small>Reported by the writer, not verified.</small>");
    end_fact(out);
}

static const char *explain_absence(const struct view_backups *b)
{
    static const char *const notes[] = {
        [VIEW_NO_ANSWER] = "No member has reported the state of the backups.",
        [VIEW_AVAILABLE] = "No backup writer has reported to this cluster. <code>moat backup "
                           "init</code> sets one up.",
        [VIEW_DENIED] = "Seeing backups requires the role root or moat:inspect, or <code>--backup "
                        "backup.yaml</code>.",
        [VIEW_UNSUPPORTED] = "These members keep no reports of backup writers. Start this page "
                             "with <code>--backup backup.yaml</code> to read the bucket.",
    };
    if (b->bucket == VIEW_BUCKET_NONE)
        return notes[b->access];
    return b->bucket == VIEW_BUCKET_PENDING ? "The bucket has not answered yet."
                                            : "The bucket cannot be read.";
}

void section_backups(const struct view_backups *b, struct buf *out)
{
    buf_append_str(out, "<section id=backups><div class=title><h2>Backups</h2><small>");
    if (b->total > b->n)
        buf_printf(out, "%zu of %zu backups. <code>moat doctor</code> lists all. ", b->n, b->total);
    if (b->n > 0)
        buf_append_str(out, "Age is the time since the backup last held every revision.");
    buf_append_str(out, "</small></div>\n");
    for (size_t i = 0; i < b->n; i++) {
        buf_append_str(out, "<dl>");
        append_target(&b->v[i], out);
        append_age(&b->v[i], out);
        append_gaps(&b->v[i], out);
        append_drill(&b->v[i], out);
        buf_append_str(out, "</dl>\n");
    }
    if (b->n == 0)
        buf_printf(out, "<p class=dim>%s</p>", explain_absence(b));
    buf_append_str(out, "</section>\n");
}
