#include "doctor/cluster/layout.h"

#include "core/text/outbound.h"

_Static_assert(SURVEY_SERVERS_MAX <= 64, "a bit for each member");

static size_t count(uint64_t set)
{
    return (size_t)__builtin_popcountll(set);
}

static size_t quorum(const struct layout *l)
{
    return count(l->voters) / 2 + 1;
}

/* A server hides the peer URLs from a caller that has not logged in. */
bool layout_is_outbound(const struct pb_member *m)
{
    return m->peer_urls_n > 0 ? outbound_in_urls(m->peer_urls, m->peer_urls_n)
                              : outbound_in_urls(m->client_urls, m->client_urls_n);
}

/* Returns false if it is unknown whether the two members have a link. */
static bool add_link(struct layout *l, size_t a, size_t b, const struct link_facts *link)
{
    const uint64_t ends = layout_bit(a) | layout_bit(b);
    if ((l->running & ends) != ends || link->between_sites)
        return true;
    if (link->state == SEEN_LINK_UNKNOWN && l->outbound & ends)
        return false;
    if (link->state >= SEEN_LINK_DOWN) {
        l->has_broken_link = true;
        return true;
    }
    l->links[a] |= ends;
    l->links[b] |= ends;
    return true;
}

static bool contains_fatal_set(const struct layout *l, uint64_t lost)
{
    for (size_t i = 0; i < l->fatal_n; i++)
        if ((lost & l->fatal[i]) == l->fatal[i])
            return true;
    return false;
}

static void find_fatal_sets(struct layout *l)
{
    const uint64_t all = l->voters & l->running;
    const size_t spare = count(all) - quorum(l);
    /* (lost - all) & all is the next larger subset of `all`. */
    for (size_t size = 1; size <= spare; size++)
        for (uint64_t lost = -all & all; lost != 0; lost = (lost - all) & all)
            if (count(lost) == size && l->fatal_n < LAYOUT_LOSSES_MAX &&
                !contains_fatal_set(l, lost) && layout_serving(l, lost) == 0)
                l->fatal[l->fatal_n++] = lost;
    l->tolerance = l->fatal_n > 0 ? count(l->fatal[0]) - 1 : spare;
}

struct layout layout_read(const struct survey_result *r, const struct conditions *c)
{
    struct layout l = {.n = r->members_n};
    bool known = true;
    for (size_t i = 0; i < l.n; i++) {
        const struct survey_member *m = &r->members[i];
        l.voters |= m->listed->is_learner ? 0 : layout_bit(i);
        l.outbound |= layout_is_outbound(m->listed) ? layout_bit(i) : 0;
        const bool works =
            m->answered ? m->server->has_leader : c->disks[i].state != SEEN_DISK_UNKNOWN;
        l.links[i] = works ? layout_bit(i) : 0;
        l.running |= l.links[i];
    }
    for (size_t a = 0; a < l.n; a++)
        for (size_t b = a + 1; b < l.n; b++)
            known &= add_link(&l, a, b, conditions_link(c, a, b));
    l.analysed =
        known && l.outbound && count(l.voters) <= LAYOUT_VOTERS_MAX && layout_serving(&l, 0) != 0;
    if (l.analysed)
        find_fatal_sets(&l);
    return l;
}

uint64_t layout_serving(const struct layout *l, uint64_t lost)
{
    uint64_t serving = 0;
    for (size_t i = 0; i < l->n; i++) {
        const uint64_t reached = l->links[i] & ~lost;
        if (reached & l->voters & layout_bit(i) && count(reached & l->voters) >= quorum(l))
            serving |= reached;
    }
    return serving;
}
