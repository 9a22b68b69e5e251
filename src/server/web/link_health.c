#include "server/web/link_health.h"

static const struct condition_link *reported(const struct member_reports *all, uint64_t by,
                                             uint64_t peer)
{
    for (size_t i = 0; i < all->n; i++)
        if (all->v[i].id == by)
            return condition_link_to(&all->v[i].condition, peer);
    return NULL;
}

static bool has_state(const struct condition_link *link, enum link_state state)
{
    return link && link->state == state;
}

/* Return true if the member exchanges messages with some other member. */
static bool is_connected(const struct member_reports *all, uint64_t id)
{
    for (size_t i = 0; i < all->n; i++)
        if (has_state(condition_link_to(&all->v[i].condition, id), LINK_UP))
            return true;
    return false;
}

static uint32_t shorter(uint32_t a_us, uint32_t b_us)
{
    return a_us < b_us ? a_us : b_us;
}

static bool has_faster_detour(const struct member_reports *all, const struct link_health *h)
{
    for (size_t i = 0; i < all->n; i++) {
        const struct condition_link *first = condition_link_to(&all->v[i].condition, h->from);
        const struct condition_link *second = condition_link_to(&all->v[i].condition, h->to);
        if (has_state(first, LINK_UP) && has_state(second, LINK_UP) && first->rtt_us > 0 &&
            second->rtt_us > 0 &&
            h->rtt_us > 2 * ((uint64_t)first->rtt_us + second->rtt_us) + LINK_DETOUR_GAIN_US)
            return true;
    }
    return false;
}

struct link_health link_health_of(const struct member_reports *all, uint64_t a, uint64_t b)
{
    struct link_health h = {.from = a < b ? a : b, .to = a < b ? b : a};
    const struct condition_link *forth = reported(all, h.from, h.to);
    const struct condition_link *back = reported(all, h.to, h.from);
    if (has_state(forth, LINK_ONE_WAY) && has_state(back, LINK_DOWN))
        return (struct link_health){"one_way", h.from, h.to};
    if (has_state(back, LINK_ONE_WAY) && has_state(forth, LINK_DOWN))
        return (struct link_health){"one_way", h.to, h.from};
    forth = forth ? forth : back;
    back = back ? back : forth;
    /* Leave the link's state unknown if neither member has reported on it. Also do so if the two
     * reports disagree, because one of them may be outdated. */
    if (!forth || forth->state != back->state || forth->state == LINK_ONE_WAY)
        return h;
    /* If only one end remembers that the link has worked, its loss is still a fault. */
    if (forth->between_sites && back->between_sites)
        return (struct link_health){"between_sites", h.from, h.to};
    if (forth->state == LINK_DOWN) {
        h.state = is_connected(all, a) && is_connected(all, b) ? "down" : NULL;
        return h;
    }
    /* Use the shorter time. Both ends measure the same round trip, so a delay that only one end
     * sees is not caused by the link. */
    h.rtt_us = shorter(forth->rtt_us, back->rtt_us);
    h.rtt_high_us = shorter(forth->rtt_high_us, back->rtt_high_us);
    if (h.rtt_high_us > (uint64_t)h.rtt_us * 3 / 2 + LINK_LOSS_DELAY_US)
        h.state = "lossy";
    else
        h.state = has_faster_detour(all, &h) ? "slow" : "up";
    h.rtt_high_us = h.rtt_high_us > h.rtt_us ? h.rtt_high_us : h.rtt_us;
    return h;
}
