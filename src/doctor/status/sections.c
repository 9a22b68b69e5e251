#include "doctor/status/sections.h"

#include "core/text/binary_size.h"
#include "core/text/gotext.h"
#include "doctor/status/html.h"
#include "doctor/status/page.h"

#define QUOTA_WARNING 0.8 /* share of the quota from which the bar is colored */
#define QUOTA_BAD     0.95
#define BYTES_MAX     1e18

#define NO_PREFIX "Keys without a slash"
#define CIRCLE    "M10 0a10 10 0 1 0 .01 0z"

static const struct {
    const char *class;
    const char *color; /* of the tab's icon, which the style sheet does not reach */
    const char *shape;
    const char *mark;
} levels[] = {
    [VERDICT_UNKNOWN] = {"unknown", "6b7480", CIRCLE, "M6 10h8"},
    [VERDICT_GOOD] = {"good", "23895a", CIRCLE, "M5.8 10.4l2.9 2.9 5.5-6.2"},
    [VERDICT_WARNING] = {"warn", "c27c00",
                         "M8.3 1.5a2 2 0 0 1 3.4 0l8 14.5a2 2 0 0 1-1.7 3H2a2 2 0 0 1-1.7-3z",
                         "M10 6.5v5M10 15.2v.1"},
    [VERDICT_BAD] = {"bad", "d1342a", "M6 0h8l6 6v8l-6 6H6l-6-6V6z", "M6.5 6.5l7 7M13.5 6.5l-7 7"},
};

const char *section_class(enum verdict_level level)
{
    return levels[level].class;
}

void section_icon(enum verdict_level level, struct buf *out)
{
    buf_printf(out,
               "<svg class=icon viewBox=\"0 0 20 20\" aria-hidden=true><path class=shape d=\"%s\"/>"
               "<path class=mark d=\"%s\"/></svg>",
               levels[level].shape, levels[level].mark);
}

void section_icon_url(enum verdict_level level, struct buf *out)
{
    buf_printf(out,
               "data:image/svg+xml,%%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 20 20'"
               "%%3E%%3Cpath fill='%%23%s' d='%s'/%%3E%%3Cpath fill='none' stroke='white' "
               "stroke-width='2.2' stroke-linecap='round' d='%s'/%%3E%%3C/svg%%3E",
               levels[level].color, levels[level].shape, levels[level].mark);
}

/* ---- Shared parts ---- */

/* Open a section. The caller appends the summary next to the title, and then calls end_title. */
static void begin(const char *id, const char *title, struct buf *out)
{
    buf_printf(out, "<section id=%s><div class=title><h2>%s</h2><small>", id, title);
}

static void end_title(struct buf *out)
{
    buf_append_str(out, "</small></div>\n");
}

static void end_with_note(const char *note, struct buf *out)
{
    buf_printf(out, "<p class=dim>%s</p></section>\n", note);
}

static void end_table(struct buf *out)
{
    buf_append_str(out, "</tbody></table></section>\n");
}

/* Return the sentence that replaces unavailable data, or NULL if the data is available. */
static const char *unavailable(enum view_access access, const char *denied)
{
    return access == VIEW_AVAILABLE     ? NULL
           : access == VIEW_DENIED      ? denied
           : access == VIEW_UNSUPPORTED ? "etcd does not report these details."
                                        : "No member has reported these details.";
}

static void append_element(const char *tag, struct slice text, size_t max, struct buf *out)
{
    buf_printf(out, "<%s>", tag);
    html_text(text, max, out);
    buf_printf(out, "</%s>", tag);
}

static void append_size(double bytes, struct buf *out)
{
    if (bytes >= 0 && bytes < BYTES_MAX)
        go_size((uint64_t)bytes, out);
    else
        buf_append_str(out, HTML_DASH);
}

static void append_label(enum verdict_level level, const char *text, struct buf *out)
{
    buf_printf(out, "<span class=\"tone %s\">", section_class(level));
    section_icon(level, out);
    buf_printf(out, "%s</span>", text);
}

/* Return the width of a bar in percent. A part that is not zero stays visible. */
static double bar_width(double part, double whole)
{
    double percent = whole > 0 && part > 0 ? 100 * part / whole : 0;
    return !(percent > 0) ? 0 : percent < 1 ? 1 : percent > 100 ? 100 : percent;
}

/* Begin a row with a prefix, underlined by a bar of the given width. */
static void begin_prefix_row(struct slice prefix, const char *if_empty, double percent,
                             struct buf *out)
{
    buf_append_str(out, "<tr><td class=prefix title=\"");
    html_text(prefix, SECTION_KEY_MAX, out); /* the cell shows only two lines */
    buf_append_str(out, "\">");
    if (prefix.n > 0)
        append_element("code", prefix, SECTION_KEY_MAX, out);
    else
        buf_printf(out, "<span class=dim>%s</span>", if_empty);
    buf_printf(out,
               "<svg class=bar aria-hidden=true><rect width=\"%.1f%%\" height=\"100%%\"/></svg>"
               "</td>",
               percent);
}

/* ---- Findings ---- */

/* A truncated command could do harm when pasted, so a fix is shown completely or not at all. */
static void append_fix(struct slice fix, struct buf *out)
{
    AUTO(buf_fini) struct buf text = {0};
    bool whole = true;
    while (fix.n > 0 && whole) {
        whole = html_text(slice_take_until(&fix, '\n'), SECTION_FIX_MAX, &text) &&
                text.n <= SECTION_FIX_MAX;
        buf_append_str(&text, fix.n > 0 ? "\n" : "");
    }
    if (!whole)
        buf_append_str(out, "<p class=dim>Run <code>moat doctor</code> to see the fix.</p>");
    else if (text.n > 0)
        buf_printf(out, "<pre>%.*s</pre>", (int)text.n, (const char *)text.p);
}

/* Count the warnings before index `end` that have this cause. */
static size_t count_alike(const struct view *v, struct slice cause, size_t end)
{
    size_t n = 0;
    for (size_t i = 0; i < end; i++)
        n += v->findings[i].warning && slice_eq(v->findings[i].cause, cause);
    return n;
}

/* `places` is the number of findings that this entry stands for. */
static void append_finding(const struct view_finding *f, size_t places, bool brief, struct buf *out)
{
    buf_append_str(out, "<li>");
    section_icon(f->warning ? VERDICT_WARNING : VERDICT_BAD, out);
    buf_append_str(out, "<div><p><b>");
    if (places > 1)
        buf_printf(out, "%zu places", places);
    else
        append_element("bdi", f->where, SECTION_KEY_MAX, out);
    buf_append_str(out, ":</b> ");
    html_text(f->cause, SECTION_SENTENCE_MAX, out);
    buf_append_str(out, "</p>");
    if (!brief)
        append_fix(f->fix, out);
    buf_append_str(out, "</div></li>\n");
}

static void append_findings(const struct view *v, bool warnings, bool brief, struct buf *out)
{
    size_t total = warnings ? v->warnings : v->errors;
    size_t listed = 0;
    if (total == 0)
        return;
    for (size_t i = 0; i < v->findings_n; i++)
        listed += v->findings[i].warning == warnings;
    begin(warnings ? "warnings" : "errors", warnings ? "Warnings" : "Errors", out);
    if (total > listed)
        buf_printf(out, "%zu of %zu; run <code>moat doctor</code> to see all", listed, total);
    if (brief)
        buf_append_str(out, " <a href=\"" PAGE_PAUSED_QUERY "\">Show fixes</a>");
    end_title(out);
    buf_printf(out, "<ul class=\"findings %s\">\n",
               section_class(warnings ? VERDICT_WARNING : VERDICT_BAD));
    for (size_t i = 0; i < v->findings_n; i++) {
        const struct view_finding *f = &v->findings[i];
        if (f->warning == warnings && !(brief && count_alike(v, f->cause, i) > 0))
            append_finding(f, brief ? count_alike(v, f->cause, v->findings_n) : 1, brief, out);
    }
    buf_append_str(out, "</ul></section>\n");
}

void section_errors(const struct view *v, struct buf *out)
{
    append_findings(v, false, false, out);
}

void section_warnings(const struct view *v, bool live, struct buf *out)
{
    append_findings(v, true, live, out);
}

/* ---- Members ---- */

static const struct {
    const char *name;
    enum verdict_level level;
} roles[] = {
    [VIEW_UNREACHABLE] = {"Unreachable", VERDICT_BAD},
    [VIEW_NOT_STARTED] = {"Not started", VERDICT_WARNING},
    [VIEW_JOINING] = {"Joining", VERDICT_GOOD},
    [VIEW_STALLED] = {"Stalled", VERDICT_WARNING},
    [VIEW_SUSPENDED] = {"Suspended", VERDICT_BAD},
    [VIEW_NO_LEADER] = {"No leader", VERDICT_WARNING},
    [VIEW_LEADER] = {"Leader", VERDICT_GOOD},
    [VIEW_FOLLOWER] = {"Follower", VERDICT_GOOD},
    [VIEW_LEARNER] = {"Learner", VERDICT_GOOD},
    [VIEW_STANDBY] = {"Standby", VERDICT_GOOD},
};

const char *section_role_name(enum view_role role)
{
    return roles[role].name;
}

enum verdict_level section_role_level(enum view_role role)
{
    return roles[role].level;
}

/* A disk that completes no syncs keeps its last percentile, so its state is shown instead. */
static void append_sync(const struct view *v, const struct view_member *m, struct buf *out)
{
    enum seen_disk state = SEEN_DISK_UNKNOWN;
    for (size_t i = 0; i < VIEW_MEMBERS_MAX; i++)
        if (v->network.disks[i].member == m->id)
            state = v->network.disks[i].state;
    if (state == SEEN_DISK_FULL || state == SEEN_DISK_HUNG)
        append_label(VERDICT_BAD, state == SEEN_DISK_FULL ? "Full" : "Hung", out);
    else
        html_latency(m->sync_s, out);
}

static void append_measurements(const struct view *v, const struct view_member *m, struct buf *out)
{
    buf_append_str(out, "<td class=release>");
    html_text(m->release.n > 0 ? m->release : SLICE_LIT(HTML_DASH), SECTION_NAME_MAX, out);
    buf_append_str(out, "</td><td class=n data-label=Lag>");
    html_measure(m->lag, out);
    buf_append_str(out, "</td><td class=n data-label=\"Sync p99\">");
    append_sync(v, m, out);
    buf_append_str(out, "</td><td class=n data-label=\"Round trip\">");
    html_latency(m->round_trip_s, out);
    buf_append_str(out, "</td><td class=n data-label=Database>");
    append_size(m->db_bytes, out);
    buf_append_str(out, "</td>");
}

static void append_cause(const struct view_member *m, int64_t now_s, struct buf *out)
{
    buf_append_str(out, "<td colspan=5><span class=cause>");
    html_text(m->cause, SECTION_SENTENCE_MAX, out);
    buf_append_str(out, "</span>");
    if (m->seen_s > 0 && m->seen_s <= now_s) {
        buf_append_str(out, " <small>Last answer ");
        html_span((uint64_t)(now_s - m->seen_s), out);
        buf_append_str(out, " ago</small>");
    }
    buf_append_str(out, "</td>");
}

static void append_member(const struct view *v, const struct view_member *m, struct buf *out)
{
    enum verdict_level level = roles[m->role].level;
    buf_printf(out, "<tr class=%s><th scope=row><b>", section_class(level));
    append_element("bdi", m->name, SECTION_NAME_MAX, out);
    buf_append_str(out, "</b> ");
    append_element("small", m->url, SECTION_NAME_MAX, out);
    buf_append_str(out, "</th><td>");
    if (level == VERDICT_GOOD) {
        section_icon(level, out);
        buf_printf(out, m->role == VIEW_LEADER ? "<b>%s</b>" : "%s", roles[m->role].name);
    } else {
        append_label(level, roles[m->role].name, out);
    }
    buf_append_str(out, "</td>");
    if (m->role == VIEW_UNREACHABLE || m->role == VIEW_NOT_STARTED || m->role == VIEW_SUSPENDED ||
        m->role == VIEW_JOINING || m->role == VIEW_STALLED)
        append_cause(m, v->sampled_s, out);
    else
        append_measurements(v, m, out);
    buf_append_str(out, "</tr>\n");
}

void section_members(const struct view *v, struct buf *out)
{
    begin("members", v->voters > 0 ? "Members" : "Endpoints", out);
    if (v->members_total > v->members_n)
        buf_printf(out, "%zu of %zu", v->members_n, v->members_total);
    end_title(out);
    buf_append_str(
        out, "<table><thead><tr><th>Name</th><th>Role</th><th>Release</th>"
             "<th class=n title=\"Log entries not yet applied\">Lag</th>"
             "<th class=n title=\"Time to sync the log to disk, at the last writes\">Sync p99</th>"
             "<th class=n title=\"To the other members, p99\">Round trip</th>"
             "<th class=n>Database</th></tr></thead><tbody>\n");
    for (size_t i = 0; i < v->members_n; i++)
        append_member(v, &v->members[i], out);
    end_table(out);
}

/* ---- Space ---- */

static void append_quota_summary(const struct view_space *s, struct buf *out)
{
    if (s->used_bytes < 0)
        return;
    append_size(s->used_bytes, out);
    if (!(s->quota_bytes >= 1)) {
        buf_append_str(out, " in use");
        return;
    }
    buf_append_str(out, " of ");
    append_size(s->quota_bytes, out);
    buf_append_str(out, " quota (");
    html_measure(100 * s->used_bytes / s->quota_bytes, out);
    buf_append_str(out, "%)");
}

/* The dark part of the bar is in use, and the light part is free space in the database file. */
static void append_quota_bar(const struct view_space *s, struct buf *out)
{
    if (s->used_bytes < 0 || !(s->quota_bytes >= 1))
        return;
    double share = s->used_bytes / s->quota_bytes;
    buf_printf(out,
               "<svg class=\"bar quota %s\" aria-hidden=true>"
               "<rect class=file width=\"%.1f%%\" height=\"100%%\"/>"
               "<rect width=\"%.1f%%\" height=\"100%%\"/></svg>\n",
               section_class(share >= QUOTA_BAD       ? VERDICT_BAD
                             : share >= QUOTA_WARNING ? VERDICT_WARNING
                                                      : VERDICT_GOOD),
               bar_width(s->file_bytes, s->quota_bytes), bar_width(s->used_bytes, s->quota_bytes));
}

static void append_prefix_size(const struct view_prefix_size *p, const struct view_space *s,
                               struct buf *out)
{
    begin_prefix_row(p->prefix, s->prefixes_n > 0 ? "Other keys" : NO_PREFIX,
                     bar_width((double)p->bytes, (double)s->total.bytes), out);
    buf_append_str(out, "<td class=n>");
    html_count(p->keys, out);
    buf_append_str(out, "</td><td class=n>");
    append_size((double)p->bytes, out);
    buf_append_str(out, "</td></tr>\n");
}

void section_space(const struct view_space *s, struct buf *out)
{
    const char *note =
        unavailable(s->access, "Sizes by prefix require read permission on all keys.");
    struct view_prefix_size rest = {.keys = s->total.keys, .bytes = s->total.bytes};
    begin("space", "Space", out);
    append_quota_summary(s, out);
    end_title(out);
    append_quota_bar(s, out);
    if (s->access == VIEW_UNSUPPORTED)
        note = "etcd does not report sizes by prefix.";
    if (note || (s->total.keys == 0 && !s->has_history)) {
        end_with_note(note ? note : "The cluster has no keys.", out);
        return;
    }
    buf_append_str(out, "<table class=list><thead><tr><th>Prefix</th>"
                        "<th class=n>Keys</th><th class=n>Size</th></tr></thead><tbody>\n");
    for (size_t i = 0; i < s->prefixes_n; i++) {
        const struct view_prefix_size *p = &s->prefixes[i];
        append_prefix_size(p, s, out);
        rest.keys -= p->keys < rest.keys ? p->keys : rest.keys;
        rest.bytes -= p->bytes < rest.bytes ? p->bytes : rest.bytes;
    }
    if (rest.keys > 0)
        append_prefix_size(&rest, s, out);
    if (s->has_history && s->used_bytes > (double)s->total.bytes) {
        buf_append_str(out,
                       "<tr class=dim><td colspan=2>Old revisions and overhead</td><td class=n>");
        append_size(s->used_bytes - (double)s->total.bytes, out);
        buf_append_str(out, "</td></tr>\n");
    }
    end_table(out);
}

/* ---- Activity ---- */

void section_hot_prefixes(const struct view_activity *a, struct buf *out)
{
    const char *note = unavailable(a->access, "This section requires the root role.");
    double total = 0;
    begin("hot", "Hot prefixes", out);
    buf_append_str(out, note ? "" : "over 10 seconds");
    end_title(out);
    if (note || a->hot_n == 0) {
        end_with_note(note ? note : "No keys have changed.", out);
        return;
    }
    for (size_t i = 0; i < a->hot_n; i++)
        total += a->hot[i].per_second;
    buf_append_str(out, "<table class=list><thead><tr><th>Prefix</th>"
                        "<th class=n>Changes/s</th></tr></thead><tbody>\n");
    for (size_t i = 0; i < a->hot_n; i++) {
        begin_prefix_row(a->hot[i].prefix, NO_PREFIX, bar_width(a->hot[i].per_second, total), out);
        buf_append_str(out, "<td class=n>");
        html_measure(a->hot[i].per_second, out);
        buf_append_str(out, "</td></tr>\n");
    }
    end_table(out);
}

static void append_watcher(const struct view_watcher *w, struct buf *out)
{
    buf_append_str(out, "<tr><td>");
    append_element("code", w->key, SECTION_KEY_MAX, out);
    buf_append_str(out, w->range ? " <span class=dim>(range)</span><small>" : "<small>");
    append_element("bdi", w->client, SECTION_NAME_MAX, out);
    buf_append_str(out, " on ");
    append_element("bdi", w->member, SECTION_NAME_MAX, out);
    buf_printf(out, ", %s</small></td><td class=n>",
               w->stopped ? "does not read its events" : "catching up");
    html_count(w->behind, out);
    buf_append_str(out, "</td></tr>\n");
}

void section_watchers(const struct view_activity *a, struct buf *out)
{
    const char *note = unavailable(a->access, "This section requires the root role.");
    begin("watchers", "Slow watchers", out);
    if (!note && a->watchers > 0) {
        html_count(a->watchers_slow, out);
        buf_append_str(out, " of ");
        html_count(a->watchers, out);
    }
    end_title(out);
    if (note || a->slow_n == 0) {
        end_with_note(note              ? note
                      : a->watchers > 0 ? "All watchers have caught up."
                                        : "No client is watching.",
                      out);
        return;
    }
    buf_append_str(out, "<table class=list><thead><tr><th>Key</th>"
                        "<th class=n title=Revisions>Behind</th></tr></thead><tbody>\n");
    for (size_t i = 0; i < a->slow_n; i++)
        append_watcher(&a->slow[i], out);
    end_table(out);
}

/* ---- Users ---- */

/* In the order of view_user.used. */
static const struct {
    const char *title;
    bool bytes;
} user_columns[VIEW_LIMIT_KINDS] = {
    {"Size", true}, {"Keys"},    {"Writes/s"}, {"Written/s", true},
    {"Reads/s"},    {"Watches"}, {"Leases"},   {"Connections"},
};

static void append_amount(size_t kind, double amount, struct buf *out)
{
    if (!user_columns[kind].bytes)
        html_measure(amount, out);
    else if (amount >= 0 && amount < BYTES_MAX)
        binary_size_append(out, (uint64_t)amount);
    else
        buf_append_str(out, HTML_DASH);
}

static void append_excess(uint64_t count, const char *what, struct buf *out)
{
    if (count == 0)
        return;
    buf_append_str(out, "<small>");
    html_count(count, out);
    buf_printf(out, " %s</small>", what);
}

static void append_user(const struct view_user *u, struct buf *out)
{
    buf_append_str(out, "<tr><td>");
    append_element("bdi", u->name, SECTION_NAME_MAX, out);
    buf_append_str(out, u->report_only ? "<small>limits not enforced</small></td>" : "</td>");
    for (size_t kind = 0; kind < VIEW_LIMIT_KINDS; kind++) {
        buf_printf(out, "<td class=n data-label=\"%s\">", user_columns[kind].title);
        append_amount(kind, u->used[kind], out);
        if (u->limit[kind] >= 0) {
            buf_append_str(out, "<small>limit ");
            append_amount(kind, u->limit[kind], out);
            buf_append_str(out, "</small>");
        }
        buf_append_str(out, "</td>");
    }
    buf_append_str(out, "<td class=n>");
    if (u->waiting > 0)
        append_label(VERDICT_WARNING, "Throttled", out);
    append_excess(u->delayed, "delayed", out);
    append_excess(u->refused, "refused", out);
    append_excess(u->reported, "reported", out);
    buf_append_str(out, "</td></tr>\n");
}

void section_users(const struct view_activity *a, struct buf *out)
{
    if (a->users_n == 0)
        return;
    begin("users", "Usage by user", out);
    if (a->users_total > a->users_n) {
        buf_printf(out, "The busiest %zu of ", a->users_n);
        html_count(a->users_total, out);
        buf_append_str(out, " users. ");
    }
    buf_append_str(out, "Limits on rates, watches and connections apply to each member.");
    end_title(out);
    buf_append_str(out, "<table class=list><thead><tr><th>User</th>");
    for (size_t kind = 0; kind < VIEW_LIMIT_KINDS; kind++)
        buf_printf(out, "<th class=n>%s</th>", user_columns[kind].title);
    buf_append_str(out, "<th class=n>Over limit</th></tr></thead><tbody>\n");
    for (size_t i = 0; i < a->users_n; i++)
        append_user(&a->users[i], out);
    end_table(out);
}

/* ---- Certificates ---- */

static void append_certificate(const struct view_certificate *c, int64_t now_s, struct buf *out)
{
    buf_append_str(out, "<tr><td>");
    append_element("bdi", c->name, SECTION_NAME_MAX, out);
    buf_printf(out, " <span class=use>%s</span></td><td class=n title=\"", c->use);
    html_time(c->expires_s, HTML_DATE_AND_TIME, out);
    buf_append_str(out, "\">");
    if (c->expires_s <= now_s) {
        append_label(VERDICT_BAD, "Expired", out);
    } else {
        buf_append_str(out, c->expiring ? "<span class=\"tone warn\">" : "<span>");
        if (c->expiring)
            section_icon(VERDICT_WARNING, out);
        html_span((uint64_t)c->expires_s - (uint64_t)now_s, out);
        buf_append_str(out, "</span>");
    }
    buf_append_str(out, "</td></tr>\n");
}

void section_certificates(const struct view *v, struct buf *out)
{
    begin("certificates", "Certificates", out);
    end_title(out);
    if (v->certificates_n == 0) {
        end_with_note(v->tls ? "No member has presented a certificate."
                             : "The members' client URLs do not use TLS.",
                      out);
        return;
    }
    buf_append_str(out, "<table class=list><thead><tr><th>Name</th>"
                        "<th class=n>Expires in</th></tr></thead><tbody>\n");
    for (size_t i = 0; i < v->certificates_n; i++)
        append_certificate(&v->certificates[i], v->sampled_s, out);
    end_table(out);
}
