#include "doctor/status/page.h"

#include "doctor/status/backup_section.h"
#include "doctor/status/chart.h"
#include "doctor/status/html.h"
#include "doctor/status/links_section.h"
#include "doctor/status/rights_section.h"
#include "doctor/status/sections.h"
#include "doctor/status/style.h"

#include <inttypes.h>

_Static_assert(STYLE_STALE_S > 2 * PAGE_RELOAD_S, "one slow reload must not hide the verdict");

/* A page that does not show the present must not claim that the cluster is healthy. */
static struct verdict shown_verdict(const struct view *v, enum page_mode mode, int64_t now_s)
{
    if (mode == PAGE_PAUSED)
        return (struct verdict){VERDICT_UNKNOWN, "Paused", "This page does not update.",
                                "Select Resume to see the current state."};
    if (mode == PAGE_LIVE && v->sampled_s > 0 && now_s - v->sampled_s > PAGE_OLD_S)
        return (struct verdict){VERDICT_UNKNOWN, "Out of date", "The state is unknown.",
                                "Waiting for new data from the cluster."};
    return verdict_of(v);
}

static void append_head(const struct view *v, const struct verdict *verdict, enum page_mode mode,
                        struct buf *out)
{
    buf_append_str(out, "<!DOCTYPE html>\n<html lang=en><head><meta charset=utf-8>\n"
                        "<meta name=viewport content=\"width=device-width,initial-scale=1\">\n"
                        "<meta name=referrer content=no-referrer>\n"
                        "<meta http-equiv=Content-Security-Policy content=\"");
    style_policy(out); /* a saved page has no headers */
    buf_append_str(out, "\">\n");
    /* Without a URL this is a reload, for which browsers keep the scroll position. */
    if (mode == PAGE_LIVE)
        buf_printf(out, "<meta http-equiv=refresh content=%d>\n",
                   v->sampled_s > 0 ? PAGE_RELOAD_S : 1);
    buf_printf(out, "<title>%s. %s " HTML_DASH " moat</title>\n<link rel=icon href=\"",
               verdict->state, verdict->consequence);
    section_icon_url(verdict->level, out);
    buf_append_str(out, "\">\n<style>");
    style_sheet(out);
    buf_append_str(out, "</style></head>\n");
}

static void append_header(const struct view *v, enum page_mode mode, struct buf *out)
{
    buf_append_str(out, "<header><p><b>moat</b> ");
    if (v->cluster_id != 0)
        buf_printf(out, "cluster %" PRIx64, v->cluster_id);
    buf_append_str(out, "</p><p>");
    if (v->sampled_s > 0) {
        buf_append_str(out, mode == PAGE_LIVE ? "Updated " : "As of ");
        html_time(v->sampled_s, mode == PAGE_LIVE ? HTML_TIME_OF_DAY : HTML_DATE_AND_TIME, out);
    }
    if (mode == PAGE_LIVE)
        buf_append_str(out, " <a href=\"" PAGE_PAUSED_QUERY "\">Pause</a>");
    if (mode == PAGE_PAUSED)
        buf_append_str(out, " <a href=\"./\">Resume</a>");
    buf_append_str(out, "</p></header>\n");
}

static void append_finding_counts(const struct view *v, struct buf *out)
{
    buf_append_str(out, v->errors + v->warnings > 0 ? " Found" : " No problems found");
    if (v->errors > 0)
        buf_printf(out, " %zu error%s", v->errors, html_plural(v->errors));
    if (v->warnings > 0)
        buf_printf(out, "%s %zu warning%s", v->errors > 0 ? " and" : "", v->warnings,
                   html_plural(v->warnings));
    buf_append_u8(out, '.');
    if (v->activity.access == VIEW_DENIED)
        buf_append_str(out, " Some checks require the root role.");
}

static void append_verdict(const struct view *v, const struct verdict *verdict, struct buf *out)
{
    buf_printf(out, "<section id=verdict class=%s>", section_class(verdict->level));
    section_icon(verdict->level, out);
    buf_printf(out, "<div><h1><strong>%s.</strong> %s</h1>\n<p>%s", verdict->state,
               verdict->consequence, verdict->detail);
    if (verdict->level == VERDICT_GOOD && v->examined)
        append_finding_counts(v, out);
    buf_append_str(out, "</p></div></section>\n");
}

static void append_charts(const struct view *v, enum page_mode mode, struct buf *out)
{
    static const struct chart charts[VIEW_SERIES_COUNT] = {
        [VIEW_WRITES] = {"Writes", CHART_PER_SECOND},
        [VIEW_READS] = {"Reads", CHART_PER_SECOND},
        [VIEW_SYNC] = {"Slowest sync p99", CHART_SECONDS},
        [VIEW_USED] = {"Space in use", CHART_BYTES},
    };
    buf_append_str(out, "<div class=charts>\n");
    for (size_t i = 0; i < VIEW_SERIES_COUNT; i++) {
        struct chart c = charts[i];
        c.series = &v->series[i];
        c.now_s = v->sampled_s;
        c.value_only = mode == PAGE_FILE;
        chart_draw(&c, out);
    }
    buf_append_str(out, "</div>\n");
}

void page_render(const struct view *v, enum page_mode mode, int64_t now_s, struct buf *out)
{
    const struct verdict verdict = shown_verdict(v, mode, now_s);
    append_head(v, &verdict, mode, out);
    buf_append_str(out, mode == PAGE_LIVE ? "<body class=live>" : "<body>");
    append_header(v, mode, out);
    buf_append_str(out, "<main>\n");
    append_verdict(v, &verdict, out);
    if (v->sampled_s > 0) {
        section_errors(v, out);
        section_members(v, out);
        section_warnings(v, mode == PAGE_LIVE, out);
        section_links(v, out);
        append_charts(v, mode, out);
        buf_append_str(out, "<div class=details>\n");
        section_space(&v->space, out);
        buf_append_str(out, "<div class=stack>\n");
        section_hot_prefixes(&v->activity, out);
        section_watchers(&v->activity, out);
        buf_append_str(out, "</div>\n");
        section_certificates(v, out);
        buf_append_str(out, "</div>\n");
        section_backups(&v->backups, out);
        section_users(&v->activity, out);
        section_rights(&v->rights, mode == PAGE_LIVE, out);
    }
    buf_append_str(out, "</main></body></html>\n");
}
