#include "doctor/status/links_section.h"

#include "doctor/status/html.h"
#include "doctor/status/sections.h"

#include <math.h>

enum {
    DRAWN_MEMBERS = 9,    /* a larger cluster gets only the table */
    LABELLED_MEMBERS = 5, /* in a larger cluster, only bad links have a label */
    LISTED_LINKS = 10,
    BOX_WIDTH = 116,
    BOX_HEIGHT = 42,
    BOX_LINE = 14, /* for a third line, which says whether the member is outbound */
    ARROW_LENGTH = 11,
    ARROW_HALF_WIDTH = 5,
    BOX_NAME_BYTES = 13,
    TEXT_NAME_BYTES = 64,
};

struct look {
    const char *word;
    enum verdict_level level;
};

static const struct look link_looks[] = {
    [SEEN_LINK_UNKNOWN] = {"Connected", VERDICT_UNKNOWN},
    [SEEN_LINK_UP] = {"Up", VERDICT_GOOD},
    [SEEN_LINK_SLOW] = {"Slow", VERDICT_WARNING},
    [SEEN_LINK_LOSSY] = {"Lossy", VERDICT_WARNING},
    [SEEN_LINK_DOWN] = {"Down", VERDICT_BAD},
    [SEEN_LINK_ONE_WAY] = {"One way", VERDICT_BAD},
};

/* Returns members_n if the member is not shown. */
static size_t index_of(const struct view *v, uint64_t id)
{
    size_t i = 0;
    while (i < v->members_n && v->members[i].id != id)
        i++;
    return i;
}

static const struct view_link *link_between(const struct view *v, size_t a, size_t b)
{
    for (size_t i = 0; i < v->network.links_n; i++) {
        const struct view_link *l = &v->network.links[i];
        if ((l->from == v->members[a].id && l->to == v->members[b].id) ||
            (l->from == v->members[b].id && l->to == v->members[a].id))
            return l;
    }
    return NULL;
}

/* An outbound member accepts connections only from its LAN. */
static bool can_dial(const struct view *v, size_t from, size_t to)
{
    return !v->members[to].outbound || v->members[from].outbound;
}

static bool is_lan_link(const struct view *v, size_t a, size_t b)
{
    return v->members[a].outbound && v->members[b].outbound;
}

/* ---- The drawing ---- */

struct point {
    double x;
    double y;
};

/* The members are on an ellipse around the origin. The first is at the top, or the left of two. */
static struct point position(const struct view *v, size_t i)
{
    double n = (double)v->members_n;
    double angle = 2 * M_PI * (double)i / n - (v->members_n == 2 ? M_PI / 2 : 0);
    double scale = view_has_outbound(v) ? 1.25 : 1; /* keeps the labels clear of the arrowheads */
    return (struct point){scale * (90 + 18 * n) * sin(angle), -scale * (20 + 20 * n) * cos(angle)};
}

static int box_height(const struct view *v)
{
    return BOX_HEIGHT + (view_has_outbound(v) ? BOX_LINE : 0);
}

/* Draw an arrowhead where the line from p meets the box around q. */
static void draw_arrow(const struct view *v, struct point p, struct point q, const char *class,
                       struct buf *out)
{
    const double length = hypot(p.x - q.x, p.y - q.y);
    const struct point back = {(p.x - q.x) / length, (p.y - q.y) / length};
    const double edge = 1 / fmax(2 * fabs(back.x) / BOX_WIDTH, 2 * fabs(back.y) / box_height(v));
    const struct point tip = {q.x + back.x * edge, q.y + back.y * edge};
    const struct point base = {tip.x + back.x * ARROW_LENGTH, tip.y + back.y * ARROW_LENGTH};
    const struct point side = {-back.y * ARROW_HALF_WIDTH, back.x * ARROW_HALF_WIDTH};
    buf_printf(out, "<polygon class=%s points=\"%.0f,%.0f %.0f,%.0f %.0f,%.0f\"/>", class, tip.x,
               tip.y, base.x + side.x, base.y + side.y, base.x - side.x, base.y - side.y);
}

static void draw_line(const struct view *v, size_t a, size_t b, struct buf *lines,
                      struct buf *labels)
{
    const struct view_link *l = link_between(v, a, b);
    if (!l || l->between_sites)
        return;
    const char *class = section_class(link_looks[l->state].level);
    struct point p = position(v, a);
    struct point q = position(v, b);
    buf_printf(lines, "<path class=%s d=\"M%.0f %.0fL%.0f %.0f\"/>", class, p.x, p.y, q.x, q.y);
    if (view_has_outbound(v) && can_dial(v, a, b))
        draw_arrow(v, p, q, class, lines);
    if (view_has_outbound(v) && can_dial(v, b, a))
        draw_arrow(v, q, p, class, lines);
    if (l->state <= SEEN_LINK_UP && v->members_n > LABELLED_MEMBERS)
        return;
    /* The lines between opposite members all have the same middle. */
    double along = v->members_n > 2 && 2 * (b - a) == v->members_n ? 0.33 : 0.5;
    buf_printf(labels, "<text class=%s x=%.0f y=%.0f>", class, p.x + (q.x - p.x) * along,
               p.y + (q.y - p.y) * along + 4);
    if (is_lan_link(v, a, b))
        buf_append_str(labels, "LAN ");
    if (l->state > SEEN_LINK_UP)
        buf_printf(labels, "%s ", link_looks[l->state].word);
    if (l->state < SEEN_LINK_DOWN)
        html_latency(l->round_trip_s, labels);
    buf_append_str(labels, "</text>");
}

static struct look look_of(const struct view *v, const struct view_member *m)
{
    static const struct look disks[] = {
        [SEEN_DISK_SLOW] = {"Disk slow", VERDICT_WARNING},
        [SEEN_DISK_FULL] = {"Disk full", VERDICT_BAD},
        [SEEN_DISK_HUNG] = {"Disk hung", VERDICT_BAD},
        [SEEN_DISK_DAMAGED] = {"Data damaged", VERDICT_BAD},
    };
    for (size_t i = 0; i < VIEW_MEMBERS_MAX; i++)
        if (v->network.disks[i].member == m->id && v->network.disks[i].state > SEEN_DISK_OK)
            return disks[v->network.disks[i].state];
    return (struct look){section_role_name(m->role), section_role_level(m->role)};
}

/* Members' names usually differ at the end of the host name, so that part is kept. */
static void append_short_name(struct slice name, struct buf *out)
{
    if (name.n > BOX_NAME_BYTES && !(name.p[0] >= '0' && name.p[0] <= '9'))
        name = slice_before(name, '.');
    if (name.n > BOX_NAME_BYTES) {
        name = slice_skip(name, name.n - BOX_NAME_BYTES + 2);
        while (name.n > 0 && (name.p[0] & 0xc0) == 0x80) /* within a UTF-8 sequence */
            name = slice_skip(name, 1);
        buf_append_str(out, HTML_ELLIPSIS);
    }
    html_text(name, BOX_NAME_BYTES, out);
}

static void draw_member(const struct view *v, size_t i, struct buf *out)
{
    const struct view_member *m = &v->members[i];
    struct look look = look_of(v, m);
    struct point p = position(v, i);
    const int top = -box_height(v) / 2;
    buf_printf(out,
               "<g class=\"%s%s\" transform=\"translate(%.0f %.0f)\">"
               "<rect x=%d y=%d width=%d height=%d rx=8 /><text class=name y=%d>",
               section_class(look.level), m->role == VIEW_LEADER ? " leader" : "", p.x, p.y,
               -BOX_WIDTH / 2, top, BOX_WIDTH, box_height(v), top + 18);
    append_short_name(m->name, out);
    buf_printf(out, "</text><text y=%d>%s</text>", top + 34, look.word);
    if (view_has_outbound(v))
        buf_printf(out, "<text y=%d>%s</text>", top + 34 + BOX_LINE,
                   m->outbound ? "Outbound" : "Accepts inbound");
    buf_append_str(out, "</g>\n");
}

static void draw(const struct view *v, struct buf *out)
{
    AUTO(buf_fini) struct buf labels = {0};
    double right = 0;
    for (size_t i = 0; i < v->members_n; i++)
        right = fmax(right, position(v, i).x);
    double width = 2 * right + BOX_WIDTH + 4;
    double top = position(v, 0).y;
    double height = position(v, v->members_n / 2).y - top + box_height(v) + 4;
    buf_printf(out,
               "<svg class=map role=img aria-label=\"The members and their links\" width=%.0f "
               "viewBox=\"%.0f %.0f %.0f %.0f\">",
               width, -width / 2, top - box_height(v) / 2.0 - 2, width, height);
    for (size_t a = 0; a < v->members_n; a++)
        for (size_t b = a + 1; b < v->members_n; b++)
            draw_line(v, a, b, out, &labels);
    for (size_t i = 0; i < v->members_n; i++)
        draw_member(v, i, out);
    buf_append_slice(out, buf_slice(&labels));
    buf_append_str(out, "</svg>\n");
}

/* ---- The text ---- */

static void append_name(const struct view *v, const char *before, uint64_t id, struct buf *out)
{
    size_t i = index_of(v, id);
    buf_printf(out, "%s<bdi>", before);
    html_text(i < v->members_n ? v->members[i].name : SLICE_LIT("another member"), TEXT_NAME_BYTES,
              out);
    buf_append_str(out, "</bdi>");
}

/* Say in words what the arrows of the drawing show. */
static void append_direction(const struct view *v, size_t a, size_t b, struct buf *out)
{
    if (is_lan_link(v, a, b)) {
        buf_append_str(out, "Both, on their LAN");
    } else if (can_dial(v, a, b) && can_dial(v, b, a)) {
        buf_append_str(out, "Both");
    } else {
        append_name(v, "", v->members[can_dial(v, a, b) ? a : b].id, out);
    }
}

static bool append_row(const struct view *v, size_t a, size_t b, enum seen_link state,
                       struct buf *out)
{
    const struct view_link *l = link_between(v, a, b);
    if (!l || l->state != state)
        return false;
    bool directed = state == SEEN_LINK_ONE_WAY;
    append_name(v, "<tr><td>", directed ? l->from : v->members[a].id, out);
    append_name(v, directed ? " cannot send to " : " " HTML_DASH " ",
                directed ? l->to : v->members[b].id, out);
    if (view_has_outbound(v)) {
        buf_append_str(out, l->between_sites ? "</td><td>Neither" : "</td><td>");
        if (!l->between_sites)
            append_direction(v, a, b, out);
    }
    buf_printf(out, "</td><td class=\"n %s%s\">%s</td><td class=n>",
               section_class(link_looks[state].level), state > SEEN_LINK_UP ? " tone" : "",
               l->between_sites ? "Separate sites" : link_looks[state].word);
    html_latency(l->round_trip_s, out);
    buf_append_str(out, "</td><td class=n>");
    html_latency(l->high_s, out);
    buf_append_str(out, "</td></tr>\n");
    return true;
}

/* The worst links come first. */
static void append_table(const struct view *v, struct buf *out)
{
    size_t rows = 0;
    buf_printf(out,
               "<table><thead><tr><th>Link</th>%s<th class=n>State</th>"
               "<th class=n>Round trip</th><th class=n>p95</th></tr></thead><tbody>\n",
               view_has_outbound(v) ? "<th>Who can dial</th>" : "");
    for (unsigned state = ARRAY_LEN(link_looks); state-- > 0;)
        for (size_t a = 0; a < v->members_n; a++)
            for (size_t b = a + 1; b < v->members_n && rows < LISTED_LINKS; b++)
                rows += append_row(v, a, b, state, out);
    buf_append_str(out, "</tbody></table>");
}

static void append_move(const struct view *v, const struct view_move *m, struct buf *out)
{
    append_name(v, "<p class=dim>The leader moved from ", m->from, out);
    append_name(v, " to ", m->to, out);
    buf_append_u8(out, ' ');
    html_span(m->age_s, out);
    buf_printf(out, " ago, because %s", m->why);
    if (m->peer != 0)
        append_name(v, " ", m->peer, out);
    buf_append_str(out, ".</p>");
}

static void append_priorities(const struct view *v, struct buf *out)
{
    size_t listed = 0;
    for (size_t i = 0; i < VIEW_MEMBERS_MAX; i++) {
        if (v->network.priorities[i] == 0)
            continue;
        append_name(
            v, listed++ ? ", " : "<p class=dim>Leader priority: ", v->network.disks[i].member, out);
        buf_printf(out, " has %lld", (long long)v->network.priorities[i]);
    }
    buf_append_str(out, listed ? ". The default is 0.</p>" : "");
}

static void append_layout(const struct view *v, struct buf *out)
{
    size_t listed = 0;
    for (size_t i = 0; i < v->members_n; i++)
        if (v->members[i].outbound)
            append_name(v, listed++ ? ", " : "<p class=dim>Outbound members: ", v->members[i].id,
                        out);
    if (listed > 0)
        buf_append_str(out, ". They accept no connections from other sites, and dial the other "
                            "members.</p>");
    if (!*v->network.weaknesses)
        return;
    /* The limit is for the escaped text. */
    size_t left = 2 * (size_t)VIEW_WEAKNESSES_BYTES;
    buf_append_str(out, "<p>");
    for (struct slice rest = slice_str(v->network.weaknesses); rest.n > 0;) {
        const size_t before = out->n;
        if (!html_text(slice_take_until(&rest, '\n'), left, out))
            break;
        left -= out->n - before;
        buf_append_u8(out, ' ');
    }
    buf_append_str(out, "</p>");
}

void section_links(const struct view *v, struct buf *out)
{
    if (v->voters == 0 || v->members_n < 2)
        return;
    buf_append_str(out, "<section id=links><div class=title><h2>Links</h2><small>");
    if (v->network.links_n > LISTED_LINKS)
        buf_printf(out, "%d of %zu listed", LISTED_LINKS, v->network.links_n);
    buf_append_str(out, "</small></div>\n<div class=network>");
    if (v->members_n <= DRAWN_MEMBERS)
        draw(v, out);
    buf_append_str(out, "<div>");
    if (v->network.links_n > 0)
        append_table(v, out);
    else
        buf_append_str(out, "<p class=dim>No member has reported a round trip.</p>");
    append_layout(v, out);
    append_priorities(v, out);
    if (v->network.move.why)
        append_move(v, &v->network.move, out);
    buf_append_str(out, "</div></div></section>\n");
}
