/* cluster_layout - decides which members are outbound, and which links exist.
 *
 * An outbound member can open a connection to a reachable member, and to a member on its own LAN. A
 * reachable member connects to it only by a call-back. Two LANs have no link.
 *
 * One reachable voter, the hub, is never removed and never loses its data, because the others could
 * not form a quorum without it. The choices use a separate random generator. */
#include "sim/lib/cluster_inner.h"

#define LANS 3u /* for members that join later */

/* The LAN of each founding member. 0 means reachable. */
static const unsigned three[][3] = {{0, 0, 1}, {0, 1, 1}, {0, 1, 2}};
static const unsigned five[][5] = {{0, 0, 1, 2, 3}, {0, 0, 1, 1, 2}, {0, 1, 1, 1, 2}};

void layout_begin(struct cluster *c)
{
    struct layout *l = &c->layout;
    l->has_outbound = !c->levels.mixed && rng_chance(&l->rng, c->odds.outbound_ppm);
    c->out->outbound_runs += l->has_outbound;
}

void layout_found(struct cluster *c)
{
    struct layout *l = &c->layout;
    size_t n = (size_t)__builtin_popcount(c->existing);
    if (!l->has_outbound)
        return;
    const unsigned *lans = n == 5 ? five[rng_below(&l->rng, ARRAY_LEN(five))]
                                  : three[rng_below(&l->rng, ARRAY_LEN(three))];
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        s->lan = lans[s->at];
        cluster_say(c, "member %zu is on LAN %u", s->at, s->lan);
    }
    l->hub = c->sites[0].links.id;
}

void layout_place(struct site *s)
{
    struct layout *l = &s->c->layout;
    if (!l->has_outbound)
        return;
    s->lan = (unsigned)rng_below(&l->rng, LANS + 1);
    cluster_say(s->c, "member %zu is on LAN %u", s->at, s->lan);
}

bool layout_has_link(const struct site *a, const struct site *b)
{
    return a->links.id != b->links.id && (a->lan == 0 || b->lan == 0 || a->lan == b->lan);
}

/* An outbound member that has missed the addition of a reachable member does not dial it, and
 * cannot vote for it. Only the hub is certain to be known. */
static bool has_unknown_member(struct cluster *c, unsigned down)
{
    unsigned reachable = 0;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (s->lan == 0 && s->links.id != c->layout.hub)
            reachable |= 1u << s->at;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (s->lan != 0 && !(down >> s->at & 1) && (reachable & ~down & ~s->known))
            return true;
    return false;
}

static bool is_linked_to_all(struct site *s, unsigned down, const struct site *a,
                             const struct site *b)
{
    for (struct site *o = site_after(s->c, NULL); o; o = site_after(s->c, o)) {
        bool is_avoided = (s == a && o == b) || (s == b && o == a);
        if (o != s && !(down >> o->at & 1) && (is_avoided || !layout_has_link(s, o)))
            return false;
    }
    return true;
}

bool layout_can_serve(struct cluster *c, unsigned down, const struct site *a, const struct site *b)
{
    if (has_unknown_member(c, down))
        return false;
    for (size_t i = 0; i < c->voter_n; i++) {
        struct site *s = site_of(c, c->voters[i]);
        if (s && !(down >> s->at & 1) && is_linked_to_all(s, down, a, b))
            return true;
    }
    return false;
}
