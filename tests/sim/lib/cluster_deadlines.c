/* cluster_deadlines - checks after each turn of the newest leader that every lease will expire on
 * time. It reads the deadline that TimeToLive would report, so it need not wait for the expiry.
 *
 * - The deadline is not before the time that the client was promised (promises.h).
 * - The deadline is at most one TTL after the grant or the last renewal. A planned transfer adds
 *   only the time for which the handover travels. Once between two renewals, it also leaves the
 *   lease GRACE_NS.
 * - After its deadline, a lease survives at most OVERDUE_ROUNDS commits of one leader. The count
 *   begins again during a transfer, on a full disk, and while another lease was due earlier.
 *
 * A new leader may give the full TTL and an election timeout in these cases:
 * - The election was not planned, or took longer than an election timeout.
 * - The new or the former leader has a peer protocol below 4.
 * - The handover has not arrived, and one of the two or the link between them has a fault.
 * - The former leader has been removed from the cluster.
 * - The former leader never applied the grant. */
#include "core/base/compare.h"
#include "core/base/rd.h"
#include "sim/lib/cluster_inner.h"

#include <inttypes.h>

#define ELECTION_NS ((uint64_t)CONSENSUS_ELECTION_MS * NS_PER_MS)
#define GRACE_NS    (ELECTION_NS * 3 / 2)
/* An expiry needs a read and a commit, may wait for a checkpoint's commit, and is repeated after
 * LESSOR_RETRY_MS if it is refused. A round is a commit, and takes at least ROUND_NS. */
#define OVERDUE_ROUNDS 6u
#define ROUND_NS       ((uint64_t)LESSOR_RETRY_MS / 2 * NS_PER_MS)

static uint64_t ttl_ns(const struct promise *p)
{
    return (uint64_t)p->ttl * NS_PER_S;
}

static struct deadline *deadline_of(struct cluster *c, const struct promise *p)
{
    struct deadline *d = &c->deadlines.v[p - c->promises.v];
    if (d->id != p->id || d->granted != p->granted)
        *d = (struct deadline){.id = p->id, .granted = p->granted};
    return d;
}

/* ---- Changes of the leader ---- */

static void allow_full_ttls(struct cluster *c)
{
    for (const struct promise *p = c->promises.v; p < c->promises.v + CLIENT_LEASES; p++) {
        struct deadline *d = deadline_of(c, p);
        if (d->latest_ns != 0)
            d->latest_ns = max_u64(d->latest_ns, c->deadlines.led_ns + ttl_ns(p) + ELECTION_NS);
        d->had_grace = false;
    }
    c->deadlines.handover.awaited = false;
}

static bool is_sound(const struct site *s)
{
    return s->up && !s->lost && !s->node.stopped && s->still_until_ns == 0 && s->stalls == 0 &&
           !site_needs_repair(s) && levels_protocol(s) >= MEMBER_PROTOCOL_LEASES;
}

static bool can_hand_over(struct cluster *c)
{
    const struct site *from = site_of(c, c->deadlines.handover.from);
    const struct site *to = site_of(c, c->deadlines.handover.to);
    uint64_t since_ns = c->deadlines.handover.begun_ns;
    return from && to && is_sound(from) && is_sound(to) && net_is_perfect(from, to, since_ns) &&
           net_is_perfect(to, from, since_ns) &&
           !members_was_removed(state_members(to->node.state), from->links.id);
}

static void note_transfer(struct site *leader)
{
    struct deadlines *all = &leader->c->deadlines;
    uint64_t to = consensus_transferee(leader->node.consensus);
    if (to != 0 && to != all->transferee)
        all->next = (struct planned_transfer){
            .from = leader->links.id, .to = to, .begun_ns = leader->c->now_ns};
    all->transferee = to;
}

/* If the last handover is still awaited, its limits stay, so a leader must not move on too soon. */
static void note_new_leader(struct site *s, uint64_t term)
{
    struct cluster *c = s->c;
    struct deadlines *all = &c->deadlines;
    bool planned = term == all->term + 1 && all->next.to == s->links.id &&
                   c->now_ns <= all->next.begun_ns + ELECTION_NS;
    all->term = term;
    all->leader = s->links.id;
    all->led_ns = c->now_ns;
    all->handover = all->next;
    all->handover.awaited = true;
    all->next = (struct planned_transfer){0};
    all->transferee = 0;
    for (struct deadline *d = all->v; d < all->v + CLIENT_LEASES; d++)
        d->rounds = 0;
    if (!planned)
        allow_full_ttls(c);
}

static void note_handover(struct cluster *c)
{
    struct planned_transfer *h = &c->deadlines.handover;
    for (const struct promise *p = c->promises.v; p < c->promises.v + CLIENT_LEASES; p++) {
        struct deadline *d = deadline_of(c, p);
        if (d->latest_ns == 0 || d->begun_term == c->deadlines.term)
            continue;
        bool gets_grace = !d->had_grace && d->latest_ns < c->now_ns + GRACE_NS;
        d->had_grace = d->had_grace || d->latest_ns < h->asked_ns + GRACE_NS;
        d->latest_ns = max_u64(d->latest_ns + c->now_ns - h->asked_ns,
                               c->now_ns + (gets_grace ? GRACE_NS : 0));
        c->out->handed_over++;
        c->out->graces += gets_grace;
    }
    cluster_say(c, "the leader gets the remaining times of the leases");
    h->awaited = false;
}

void deadlines_received(struct site *s, const struct site *from, struct slice message)
{
    struct deadlines *all = &s->c->deadlines;
    struct planned_transfer *h = &all->handover;
    struct rd r = {.in = message};
    unsigned kind = rd_u8(&r);
    if (!h->awaited || rd_u64(&r) + 1 != all->term)
        return;
    if (kind == PEER_ASK_LEASE_TIMES && s->links.id == h->from && h->asked_ns == 0)
        h->asked_ns = s->c->now_ns;
    if (kind == PEER_LEASE_TIMES && from->links.id == h->from && h->asked_ns != 0)
        note_handover(s->c);
}

/* Without a fault, the report, the request and the answer each take at most slow_message_ms. */
void deadlines_step(struct cluster *c)
{
    struct deadlines *all = &c->deadlines;
    if (!all->handover.awaited)
        return;
    if (!can_hand_over(c))
        allow_full_ttls(c);
    else if (c->now_ns > all->led_ns + 4ull * c->odds.slow_message_ms * NS_PER_MS)
        all->handover.awaited = false;
}

/* ---- Leases ---- */

/* A grant counts as a renewal. That of a former leader cannot shorten the new leader's deadline. */
static void note_renewal(struct cluster *c, const struct promise *p, uint64_t deadline_ns,
                         bool by_newest_leader)
{
    struct deadline *d = deadline_of(c, p);
    d->latest_ns = max_u64(by_newest_leader ? 0 : d->latest_ns, deadline_ns);
    d->had_grace = false;
    if (by_newest_leader)
        d->begun_term = c->deadlines.term;
}

static void check_overdue(struct site *s, struct deadline *d, const struct lease *lease)
{
    struct cluster *c = s->c;
    const struct consensus *q = s->node.consensus;
    bool waits_its_turn =
        timers_next(&state_lessor(s->node.state)->terms) < lease->term.timer.due_ns;
    if (lease->term.deadline_ns > c->now_ns || waits_its_turn || consensus_transferee(q) != 0 ||
        s->full_until_ns != 0) {
        d->rounds = 0;
        return;
    }
    if (d->rounds > 0 && (consensus_applied(q) <= d->round_index || c->now_ns < d->round_ns))
        return;
    c->out->overdue_leases += d->rounds == 0;
    d->round_index = consensus_last_index(q);
    d->round_ns = c->now_ns + ROUND_NS;
    if (d->rounds++ == OVERDUE_ROUNDS)
        cluster_fail(c, "member %zu commits entries, but does not expire lease %" PRId64, s->at,
                     d->id);
}

static void check_deadline(struct site *s, const struct promise *p, const struct lease *lease)
{
    struct cluster *c = s->c;
    struct deadline *d = deadline_of(c, p);
    uint64_t ns = lease->term.deadline_ns;
    if (d->latest_ns == 0) {
        d->latest_ns = c->now_ns + ttl_ns(p) + ELECTION_NS;
        d->begun_term = c->deadlines.term;
    }
    if (ns < p->until_ns && c->now_ns < p->until_ns)
        cluster_fail(c, "member %zu would expire lease %" PRId64 " %" PRIu64 " ms early", s->at,
                     p->id, (p->until_ns - ns) / NS_PER_MS);
    if (ns > d->latest_ns && !c->deadlines.handover.awaited)
        cluster_fail(c, "member %zu would expire lease %" PRId64 " %" PRIu64 " ms late", s->at,
                     p->id, (ns - d->latest_ns) / NS_PER_MS);
    check_overdue(s, d, lease);
}

void deadlines_observe(struct site *s)
{
    struct cluster *c = s->c;
    struct deadlines *all = &c->deadlines;
    const uint64_t observed_ns = s->observed_ns;
    s->observed_ns = c->now_ns;
    bool has_led = s->expires_leases; /* it may have renewed a lease before it stepped down */
    s->expires_leases = state_lessor(s->node.state)->leading;
    if ((!has_led && !s->expires_leases) || c->losses.unjudged)
        return;
    uint64_t term = consensus_term(s->node.consensus);
    bool leads = s->expires_leases && consensus_is_leader(s->node.consensus);
    /* A sole voter that has lost power can lead in the same term again. */
    if (leads && (term > all->term || (term == all->term && !has_led)))
        note_new_leader(s, term);
    leads = leads && term == all->term && s->links.id == all->leader;
    if (leads)
        note_transfer(s);
    for (const struct promise *p = c->promises.v; p < c->promises.v + CLIENT_LEASES; p++) {
        const struct lease *lease = p->id ? leases_find(state_leases(s->node.state), p->id) : NULL;
        if (!lease || lease->granted != p->granted)
            continue;
        /* A renewal can also follow the last turn at the same instant. */
        const uint64_t ns = lease->term.deadline_ns;
        if (!lease->term.assumed && (ns == c->now_ns + ttl_ns(p) || ns == observed_ns + ttl_ns(p)))
            note_renewal(c, p, ns, leads);
        if (leads)
            check_deadline(s, p, lease);
    }
}
