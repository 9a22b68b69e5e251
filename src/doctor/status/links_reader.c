#include "doctor/status/links_reader.h"

#include "doctor/cluster/layout.h"
#include "doctor/cluster/layout_summary.h"

static uint64_t id_at(const struct survey_result *r, size_t i)
{
    return i < r->members_n ? r->members[i].listed->id : 0;
}

static void add_link(const struct survey_result *r, const struct conditions *c, size_t a, size_t b,
                     struct view_network *out)
{
    const struct link_facts *l = conditions_link(c, a, b);
    bool reversed = l->state == SEEN_LINK_ONE_WAY && l->from == b;
    bool broken = l->state >= SEEN_LINK_DOWN;
    out->broken_links += broken;
    if (b >= VIEW_MEMBERS_MAX ||
        (l->state == SEEN_LINK_UNKNOWN && l->round_trip_s == 0 && !l->between_sites))
        return;
    out->links[out->links_n++] =
        (struct view_link){.from = id_at(r, reversed ? b : a),
                           .to = id_at(r, reversed ? a : b),
                           .state = l->state,
                           .round_trip_s = !broken && l->round_trip_s > 0 ? l->round_trip_s : -1,
                           .high_s = !broken && l->high_s > 0 ? l->high_s : -1,
                           .between_sites = l->between_sites};
}

static void add_weaknesses(const struct survey_result *r, const struct conditions *c,
                           struct view_network *out)
{
    AUTO(buf_fini) struct buf lines = {0};
    const struct layout layout = layout_read(r, c);
    if (!layout.analysed)
        return;
    out->analysed = true;
    out->fatal_loss = layout.fatal_n > 0 ? layout.tolerance + 1 : 0;
    layout_summary_weaknesses(r, &lines);
    /* Keep whole sentences only. */
    while (lines.n >= sizeof(out->weaknesses) || (lines.n > 0 && lines.p[lines.n - 1] != '\n'))
        lines.n--;
    if (lines.n > 0)
        memcpy(out->weaknesses, lines.p, lines.n);
}

void links_reader_update(const struct survey_result *r, struct view_network *out)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct conditions c = conditions_read(r, &arena);
    *out = (struct view_network){.move = {c.move.why, id_at(r, c.move.from), id_at(r, c.move.to),
                                          id_at(r, c.move.peer), c.move.age_s}};
    for (size_t a = 0; a < c.n; a++) {
        out->failed_disks += c.disks[a].state >= SEEN_DISK_FULL;
        if (a < VIEW_MEMBERS_MAX) {
            out->disks[a] = (struct view_disk){id_at(r, a), c.disks[a].state};
            out->priorities[a] = c.priorities[a];
        }
        for (size_t b = a + 1; b < c.n; b++)
            add_link(r, &c, a, b, out);
    }
    add_weaknesses(r, &c, out);
}
