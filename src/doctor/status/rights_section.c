#include "doctor/status/rights_section.h"

#include "access/graph/picture.h"
#include "doctor/status/html.h"
#include "doctor/status/page.h"

static void append_notes(const struct view_rights *r, struct buf *out)
{
    if (r->access == VIEW_DENIED)
        buf_append_str(out, "<p class=dim>Reading users and roles requires the root role.</p>\n");
    else if (r->access != VIEW_AVAILABLE)
        buf_append_str(out, "<p class=dim>No member has reported the users and roles.</p>\n");
    else if (r->is_old)
        buf_append_str(out, "<p class=dim>The last request for users and roles failed, so the "
                            "graph may be out of date.</p>\n");
    if (r->graph && r->graph->is_open)
        buf_append_str(out, "<p class=\"warn tone\">" ACCESS_GRAPH_OPEN "</p>\n");
}

static void end_form(size_t left_out, bool live, struct buf *out)
{
    if (left_out > 0) {
        buf_append_str(out, "<p class=dim>Not shown: ");
        html_count(left_out, out);
        buf_printf(out, " user%s.%s</p>", html_plural(left_out),
                   live ? " <a href=\"" PAGE_PAUSED_QUERY "#access\">Show all users</a>"
                        : " To see all users, run <code>moat access graph</code>.");
    }
    buf_append_str(out, "</div>\n");
}

/* Returns the number of users who did not fit. */
static size_t append_outline(const struct access_graph *g, size_t bytes_max, struct buf *out)
{
    size_t start = out->n;
    for (size_t i = 0; i < g->users_n; i++) {
        AUTO(buf_fini) struct buf text = {0};
        size_t before = out->n;
        access_graph_user_text(&g->users[i], &text);
        for (struct slice rest = buf_slice(&text); rest.n > 0; buf_append_u8(out, '\n'))
            html_text(slice_take_until(&rest, '\n'), bytes_max, out);
        if (out->n - start > bytes_max) {
            out->n = before;
            return g->users_n - i;
        }
    }
    return 0;
}

/* The style sheet shows one of the two forms, depending on the width of the screen. */
static void append_graph(const struct access_graph *g, bool live, struct buf *out)
{
    size_t bytes_max = live ? RIGHTS_LIVE_BYTES_MAX : RIGHTS_STILL_BYTES_MAX;
    buf_append_str(out, "<div class=picture>");
    end_form(access_picture_inline(g, bytes_max, out), live, out);
    buf_append_str(out, "<div class=outline><pre>");
    size_t left_out = append_outline(g, bytes_max / 4, out);
    buf_append_str(out, "</pre>");
    end_form(left_out, live, out);
}

void section_rights(const struct view_rights *r, bool live, struct buf *out)
{
    buf_append_str(out, "<section id=access><div class=title><h2>Who can reach what</h2><small>");
    if (r->has_ssh)
        buf_append_str(out, "SSH keys from the access file");
    buf_append_str(out, "</small></div>\n");
    append_notes(r, out);
    if (r->graph && r->graph->users_n > 0)
        append_graph(r->graph, live, out);
    buf_append_str(out, "</section>\n");
}
