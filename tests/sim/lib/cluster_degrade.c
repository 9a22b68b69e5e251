/* cluster_degrade - injects faults after which a link or a disk still works in part. */
#include "db/member/condition.h"
#include "sim/lib/cluster_inner.h"

#include <inttypes.h>

/* The slowest link that the clients of the progress check do not overload. */
#define USABLE_BYTES_PER_S  64000u
#define SLOWEST_BYTES_PER_S 500u

/* ---- Links ---- */

/* Return a random other site, or NULL if there is none. */
static struct site *pick_peer(struct site *s)
{
    struct site *peer = s;
    if (s->c->existing == 1u << s->at)
        return NULL;
    while (peer == s)
        peer = cluster_pick(s->c, false);
    return peer;
}

static bool is_voter(const struct site *s)
{
    return s && consensus_is_voter(s->node.consensus, s->links.id);
}

/* Avoiding a link needs a third voter that can lead, and reports from all members. The leadership
 * does not move for a learner, which serves its clients only local reads. */
static bool can_avoid_link(struct cluster *c, const struct site *a, const struct site *b)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (levels_protocol(s) < CONDITION_PROTOCOL)
            return false;
    return c->voter_n >= 3 && is_voter(a) && is_voter(b) &&
           (!c->layout.has_outbound || layout_can_serve(c, 0, a, b));
}

static struct tcp_link make_bad_link(struct cluster *c)
{
    enum { SLOW = 1, DISTANT = 2, LOSSY = 4 };
    uint64_t kinds = rng_between(&c->rng, SLOW, SLOW | DISTANT | LOSSY);
    struct tcp_link link = {0};
    if (kinds & SLOW)
        link.bytes_per_s = (c->healing ? USABLE_BYTES_PER_S : SLOWEST_BYTES_PER_S) +
                           rng_below(&c->rng, c->odds.link_rate_bytes);
    if (kinds & DISTANT)
        link.delay_ns = odds_within_ms(&c->rng, c->odds.link_delay_ms);
    if (kinds & LOSSY)
        link.loss_ppm = (uint32_t)rng_below(&c->rng, c->odds.link_loss_ppm + 1);
    return link;
}

static void degrade_direction(struct site *from, struct site *to)
{
    struct tcp_link link = make_bad_link(from->c);
    /* With 14% loss and a round trip of 340 ms, TCP carries about 14 kB/s, which the clients would
     * overload. The progress check uses such a link only if the leadership can avoid it. */
    if (from->c->healing && !can_avoid_link(from->c, from, to))
        link.loss_ppm /= 10;
    cluster_say(from->c,
                "the link from member %zu to %zu has %" PRIu64 " bytes/s, a delay of %" PRIu64
                " ms and a loss of %" PRIu32 " ppm",
                from->at, to->at, link.bytes_per_s, link.delay_ns / NS_PER_MS, link.loss_ppm);
    net_set_link(from, to, link);
}

static void cut_direction(struct site *from, struct site *to)
{
    cluster_say(from->c, "the link from member %zu to %zu is cut", from->at, to->at);
    net_cut(from->c, from->at, to->at, true);
}

static void in_some_directions(struct site *a, struct site *b,
                               void (*fault)(struct site *from, struct site *to))
{
    struct cluster *c = a->c;
    bool one_way = rng_chance(&c->rng, c->odds.one_way_ppm);
    bool forward = rng_below(&c->rng, 2);
    if (!one_way || forward)
        fault(a, b);
    if (!one_way || !forward)
        fault(b, a);
    c->out->bad_links++;
}

void degrade_links(struct site *s)
{
    struct cluster *c = s->c;
    const struct site *peer = pick_peer(s);
    bool all = !c->healing && rng_chance(&c->rng, c->odds.all_links_ppm);
    for (struct site *o = site_after(c, NULL); o; o = site_after(c, o))
        if (o == peer || (all && o != s))
            in_some_directions(s, o, degrade_direction);
}

void degrade_cut_link(struct site *s)
{
    struct site *peer = pick_peer(s);
    if (peer)
        in_some_directions(s, peer, cut_direction);
}

/* ---- Disks ---- */

unsigned degrade_pick_queues(struct cluster *c)
{
    static const unsigned sets[] = {SITE_DISK, SITE_WAL, SITE_DATABASE, SITE_DISK};
    const uint32_t weights[] = {c->odds.whole_disk_weight, c->odds.wal_only_weight,
                                c->odds.database_only_weight};
    return sets[odds_choose(&c->rng, weights, ARRAY_LEN(weights))];
}

void degrade_disk(struct site *s)
{
    struct cluster *c = s->c;
    struct schedule_delay *slow = &s->schedule.slow;
    slow->queues = degrade_pick_queues(c);
    slow->ns = odds_within_ms(&c->rng, c->odds.slow_sync_ms);
    slow->until_ns =
        c->healing ? UINT64_MAX : c->now_ns + odds_within_ms(&c->rng, c->odds.slow_disk_ms);
    c->out->slow_disks++;
    cluster_say(c, "the syncs of member %zu take %" PRIu64 " ms:%s%s", s->at, slow->ns / NS_PER_MS,
                slow->queues & SITE_WAL ? " WAL" : "",
                slow->queues & SITE_DATABASE ? " database" : "");
}

/* ---- The progress check ---- */

void degrade_one(struct site *s)
{
    enum { CUT, LINK, DISK, KINDS };
    struct cluster *c = s->c;
    struct site *peer = pick_peer(s);
    const uint32_t weights[KINDS] = {can_avoid_link(c, s, peer) ? c->odds.cut_link_weight : 0,
                                     c->odds.bad_link_weight, c->odds.slow_disk_weight};
    size_t kind = odds_choose(&c->rng, weights, KINDS);
    if (kind == CUT)
        in_some_directions(s, peer, cut_direction);
    else if (kind == LINK)
        degrade_links(s);
    else if (kind == DISK)
        degrade_disk(s);
}
