#include "doctor/cluster/layout_summary.h"

#include "doctor/cluster/inner.h"

#define LISTED_SETS_MAX 4u

/* The words of the rules need an exam. */
static struct exam read_exam(const struct survey_result *r, struct arena *texts)
{
    struct exam e = {.r = r, .texts = texts};
    if (r) {
        e.conditions = conditions_read(r, texts);
        e.layout = layout_read(r, &e.conditions);
    }
    return e;
}

static bool is_single(uint64_t set)
{
    return (set & (set - 1)) == 0;
}

/* Return the members that would have no leader if this member failed and the cluster went on. */
static uint64_t cut_off_by(const struct layout *l, size_t lost)
{
    const uint64_t serving = l->analysed ? layout_serving(l, layout_bit(lost)) : 0;
    return serving ? layout_serving(l, 0) & ~serving & ~layout_bit(lost) : 0;
}

/* ---- Text ---- */

static void append_fatal_sets(const struct exam *e, struct buf *out)
{
    const struct layout *l = &e->layout;
    size_t listed = 0;
    for (size_t i = 0; i < l->fatal_n; i++) {
        const char *names = say_members(e, l->fatal[i]);
        if (is_single(l->fatal[i]))
            buf_printf(out,
                       "The member %s is a single point of failure: its loss stops the cluster, "
                       "because no other voting member has links to a quorum.\n",
                       names);
        else if (listed++ < LISTED_SETS_MAX)
            buf_printf(out,
                       "The cluster stops if %s fail together, because no other voting member "
                       "then has links to a quorum.\n",
                       names);
    }
    if (listed > LISTED_SETS_MAX)
        buf_append_str(out, "Other combinations of failures also stop the cluster.\n");
}

static void append_remedy(const struct exam *e, struct buf *out)
{
    const uint64_t candidates = e->layout.outbound & e->layout.voters;
    if (e->layout.has_broken_link || !candidates) {
        buf_append_str(out, "To remove this weakness, first repair the links that are down.\n");
        return;
    }
    const struct survey_member *m = &e->r->members[__builtin_ctzll(candidates)];
    buf_printf(out,
               "To remove this weakness, make another voting member reachable, such as %s: open "
               "or forward its %s, and run `moat join --address ADDRESS` on its machine. If a "
               "router forwards, add --behind-nat.\n",
               say_name(e, m->listed), e->r->routed ? "SSH port" : "client and peer ports");
}

static void append_weaknesses(const struct exam *e, struct buf *out)
{
    const struct layout *l = &e->layout;
    const size_t before = out->n;
    if (!l->analysed || l->voters & ~l->running)
        return;
    append_fatal_sets(e, out);
    for (size_t i = 0; i < l->n; i++) {
        const uint64_t cut_off = cut_off_by(l, i);
        if (cut_off)
            buf_printf(out, "If %s fails, the cluster continues, but %s %s cut off from it.\n",
                       say_members(e, layout_bit(i)), say_members(e, cut_off),
                       is_single(cut_off) ? "is" : "are");
    }
    if (out->n > before)
        append_remedy(e, out);
}

void layout_summary_weaknesses(const struct survey_result *r, struct buf *out)
{
    AUTO(arena_fini) struct arena texts = {0};
    const struct exam e = read_exam(r, &texts);
    append_weaknesses(&e, out);
}

void layout_summary_print(const struct survey_result *r, struct buf *out)
{
    AUTO(arena_fini) struct arena texts = {0};
    AUTO(buf_fini) struct buf lines = {0};
    const struct exam e = read_exam(r, &texts);
    const struct layout *l = &e.layout;
    if (!l->outbound)
        return;
    buf_printf(out, "Layout: %s %s no connections from other sites.\n",
               say_members(&e, l->outbound),
               is_single(l->outbound) ? "is an outbound member, and accepts"
                                      : "are outbound members, and accept");
    append_weaknesses(&e, &lines);
    for (struct slice rest = buf_slice(&lines); rest.n > 0;)
        buf_printf(out, "  %s\n", arena_string(&texts, slice_take_until(&rest, '\n')));
    buf_append_str(out, "  Do not roll back to a release before " OUTBOUND_RELEASE
                        ", which cannot link to outbound members");
    if (l->fatal_n > 0 && is_single(l->fatal[0]))
        buf_printf(out, ": a rollback of %s stops the cluster", say_members(&e, l->fatal[0]));
    buf_append_str(out, ".\n");
}

/* ---- JSON ---- */

static void put_names(const struct exam *e, const char *key, uint64_t set, struct json_writer *w)
{
    json_begin_array(w, key);
    for (size_t i = 0; i < e->layout.n; i++)
        if (set & layout_bit(i))
            json_put_value(w, NULL, STR(say_members(e, layout_bit(i))));
    json_end(w);
}

static void put_link(const struct exam *e, size_t a, size_t b, struct json_writer *w)
{
    const struct link_facts *link = conditions_link(&e->conditions, a, b);
    const uint64_t ends = layout_bit(a) | layout_bit(b);
    const uint64_t outbound = ends & e->layout.outbound;
    json_begin_object(w, NULL);
    put_names(e, "members", ends, w);
    JSON_PUT(w, "state", STR(conditions_link_state_name(link)));
    put_names(e, "dialed_by", link->between_sites ? 0 : outbound ? outbound : ends, w);
    json_end(w);
}

static void put_losses(const struct exam *e, struct json_writer *w)
{
    const struct layout *l = &e->layout;
    JSON_PUT(w, "tolerated_failures", U64(l->tolerance));
    json_begin_array(w, "fatal_losses");
    for (size_t i = 0; i < l->fatal_n; i++)
        put_names(e, NULL, l->fatal[i], w);
    json_end(w);
    json_begin_array(w, "isolating_losses");
    for (size_t i = 0; i < l->n; i++) {
        if (!cut_off_by(l, i))
            continue;
        json_begin_object(w, NULL);
        JSON_PUT(w, "member", STR(say_members(e, layout_bit(i))));
        put_names(e, "cuts_off", cut_off_by(l, i), w);
        json_end(w);
    }
    json_end(w);
}

void layout_summary_write_json(const struct survey_result *r, struct json_writer *w)
{
    AUTO(arena_fini) struct arena texts = {0};
    const struct exam e = read_exam(r, &texts);
    if (!e.layout.outbound)
        return;
    json_begin_object(w, "layout");
    put_names(&e, "reachable", ~e.layout.outbound, w);
    put_names(&e, "outbound", e.layout.outbound, w);
    json_begin_array(w, "links");
    for (size_t a = 0; a < e.layout.n; a++)
        for (size_t b = a + 1; b < e.layout.n; b++)
            put_link(&e, a, b, w);
    json_end(w);
    if (e.layout.analysed)
        put_losses(&e, w);
    json_end(w);
}
