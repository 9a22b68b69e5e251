#include "db/member/placement.h"

#include "core/base/compare.h"
#include "core/base/must.h"

#include <stdlib.h>

#define PAUSE_DOUBLINGS_MAX 5u
#define JITTER_US_MAX       180000u /* safely below the shortest retransmission timeout, 200 ms */

enum storing { STORES_NOTHING, STORES_DELETES, STORES_IN_RESERVE, STORES_ALL };

struct rank {
    const struct placement_voter *voter;
    bool ready;
    enum storing storing;
    /* The remaining fields are 0 while a voter is running but sends no reports. */
    size_t reach;
    int32_t priority;
    uint64_t latency_us;
    uint64_t commit_us; /* the part of latency_us that the leader's own clients see */
};

/* ---- Ranking ---- */

static bool has_slow_disk(const struct placement_voter *v)
{
    return v->condition && v->condition->disk == DISK_SLOW;
}

static enum storing storing_of(const struct condition *c)
{
    if (!c)
        return STORES_ALL;
    if (c->disk == DISK_HUNG || c->disk == DISK_DAMAGED)
        return STORES_NOTHING;
    if (c->disk == DISK_FULL)
        return STORES_DELETES;
    return c->tight ? STORES_IN_RESERVE : STORES_ALL;
}

/* Returns NULL unless the link works in both directions. */
static const struct condition_link *working_link(const struct placement_voter *from,
                                                 const struct placement_voter *to)
{
    const struct condition_link *l = condition_link_to(from->condition, to->id);
    return l && l->state == LINK_UP ? l : NULL;
}

/* Return a working link with the longer delays of its two ends. They differ at random on a lossy
 * link, and that must not make one end look better than the other. */
static struct condition_link merge_ends(const struct placement_voter *from,
                                        const struct placement_voter *to)
{
    const struct condition_link *forth = working_link(from, to);
    must(forth);
    struct condition_link l = *forth;
    const struct condition_link *back = to->condition ? working_link(to, from) : NULL;
    if (!back)
        return l;
    /* A member that starts on a busy link counts queueing as distance. Its rtt_high_us is then at
     * most its median, so ignore that value. Both ends measure a real distance. */
    if (back->rtt_high_us > back->rtt_us)
        l.rtt_high_us = (uint32_t)max_u64(l.rtt_high_us, back->rtt_high_us);
    l.rtt_peak_us = (uint32_t)max_u64(l.rtt_peak_us, back->rtt_peak_us);
    return l;
}

/* A write travels from its member to the leader and back, and waits until a quorum has synced it.
 * Some entries also wait for the leader's own disk, which matters if that disk is slow. */
static void rank_links(const struct placement_view *view, struct rank *r)
{
    const struct condition *own = r->voter->condition;
    uint64_t synced_us[ARRAY_LEN(view->voters)];
    uint64_t travel_us = 0;
    synced_us[r->reach++] = own->sync_us;
    for (const struct placement_voter *v = view->voters; v < view->voters + view->n; v++) {
        if (v == r->voter || !working_link(r->voter, v))
            continue;
        const struct condition_link l = merge_ends(r->voter, v);
        /* If all links lose a few packets, one of them looks good now and then. So a link that the
         * next leader would newly depend on must have been good for longer. */
        bool is_new = v != view->voters && r->voter != view->voters;
        uint64_t rtt_us = max_u64(l.rtt_high_us, is_new ? l.rtt_peak_us : 0);
        synced_us[r->reach++] = rtt_us + (v->condition ? v->condition->sync_us : 0);
        travel_us += rtt_us;
    }
    qsort(synced_us, r->reach, sizeof(*synced_us), compare_u64);
    uint64_t commit_us = r->reach > view->n / 2 ? synced_us[view->n / 2] : UINT32_MAX;
    r->commit_us = max_u64(commit_us, has_slow_disk(r->voter) ? own->sync_us : 0);
    r->latency_us = r->commit_us + travel_us / r->reach;
}

static bool lacks_reports(const struct placement_view *view)
{
    for (size_t i = 0; i < view->n; i++)
        if (view->voters[i].older || view->voters[i].unreported)
            return true;
    return false;
}

static struct rank rank_of(const struct placement_view *view, const struct placement_voter *v)
{
    const struct condition *c = v->condition;
    bool willing = c ? !c->unready && working_link(&view->voters[0], v) : v->older;
    struct rank r = {
        .voter = v, .ready = willing && !v->lags && !v->removed, .storing = storing_of(c)};
    if (c && !lacks_reports(view)) {
        r.priority = c->priority;
        rank_links(view, &r);
    }
    return r;
}

static bool is_shorter(uint64_t us, unsigned factor, uint64_t other_us)
{
    return us * factor <= other_us && us + PLACEMENT_GAIN_US <= other_us;
}

static bool is_much_faster(const struct rank *a, const struct rank *b)
{
    return is_shorter(a->latency_us, 2, b->latency_us);
}

static bool is_better(const struct rank *a, const struct rank *b)
{
    if (a->ready != b->ready)
        return a->ready;
    if (a->storing != b->storing)
        return a->storing > b->storing;
    if (a->reach != b->reach)
        return a->reach > b->reach;
    if (has_slow_disk(a->voter) != has_slow_disk(b->voter)) /* its election would be slow too */
        return has_slow_disk(b->voter);
    if (a->priority != b->priority)
        return a->priority > b->priority;
    if (is_much_faster(a, b) || is_much_faster(b, a) || a->voter->stored == b->voter->stored)
        return a->latency_us < b->latency_us;
    return a->voter->stored > b->voter->stored;
}

/* ---- Reasons to move ---- */

/* A leader with a hung WAL cannot store its vote, so the others must form a quorum without it. If
 * their disks are as slow, as on overloaded shared storage, a transfer would only add a pause. */
static bool can_replace_hung_wal(const struct placement_view *view, const struct placement_voter *v)
{
    size_t connected = 0;
    for (size_t i = 1; i < view->n; i++)
        connected += view->voters[i].connected;
    uint64_t sync_us = v->condition ? v->condition->sync_us : 0;
    return connected > view->n / 2 && v->stored > view->voters[0].stored &&
           sync_us * CONDITION_HUNG_SYNCS <= view->wal_hung_us;
}

/* Return true if the links from `next` to the other followers all lose packets, and are not much
 * shorter than the leader's, which then look worse only because they carry more packets. */
static bool is_equally_lossy(const struct placement_view *view, const struct placement_voter *next)
{
    for (const struct placement_voter *v = view->voters + 1; v < view->voters + view->n; v++) {
        if (v == next || !working_link(next, v))
            continue;
        const struct condition_link *current = working_link(&view->voters[0], v);
        const struct condition_link l = merge_ends(next, v);
        uint64_t lossy_us = (uint64_t)l.rtt_us + PLACEMENT_LOSSY_US;
        if (l.rtt_high_us <= lossy_us || !current || current->rtt_us > lossy_us)
            return false;
    }
    return true;
}

static enum move_reason reason_of_preference(const struct rank *leader, const struct rank *other)
{
    if (has_slow_disk(other->voter) && !has_slow_disk(leader->voter))
        return MOVE_NONE;
    if (other->priority != leader->priority)
        return other->priority > leader->priority ? MOVE_PRIORITY : MOVE_NONE;
    if (!is_much_faster(other, leader))
        return MOVE_NONE;
    return has_slow_disk(leader->voter) && !has_slow_disk(other->voter) ? MOVE_DISK_SLOW
                                                                        : MOVE_LINK_SLOW;
}

static enum move_reason reason_to_move(const struct placement_view *view, const struct rank *leader,
                                       const struct rank *other)
{
    if (view->leaving)
        return MOVE_LEAVING;
    bool lacks_quorum = other->reach > 0 && other->reach <= view->n / 2;
    if (!other->ready || lacks_quorum || other->storing == STORES_NOTHING)
        return MOVE_NONE;
    if (view->wal_hung_us > 0 && !can_replace_hung_wal(view, other->voter))
        return MOVE_NONE;
    if (leader->storing == STORES_NOTHING)
        return MOVE_DISK_HUNG;
    /* A disk that is using its reserve would soon be full too, and the leadership would circle.
     * That is still better than a WAL without room even for deletes. */
    if (leader->storing == STORES_DELETES &&
        (other->storing == STORES_ALL || view->wal_hung_us > 0))
        return MOVE_DISK_FULL;
    if (other->storing < leader->storing || other->reach < leader->reach)
        return MOVE_NONE;
    if (other->reach > leader->reach)
        return MOVE_LINK_DOWN;
    return view->pinned ? MOVE_NONE : reason_of_preference(leader, other);
}

/* Return the voter at the end of the leader's worst link, among those that `next` reaches. */
static const struct placement_voter *worst_peer(const struct placement_view *view,
                                                const struct placement_voter *next)
{
    const struct placement_voter *worst = next;
    uint64_t worst_us = 0;
    for (const struct placement_voter *v = view->voters + 1; v < view->voters + view->n; v++) {
        uint64_t us =
            working_link(view->voters, v) ? merge_ends(view->voters, v).rtt_high_us : UINT64_MAX;
        if (us >= worst_us && (v == next || working_link(next, v))) {
            worst = v;
            worst_us = us;
        }
    }
    return worst;
}

/* Return true if a link with this peak is better than the leader's link to `peer`, although its
 * round trips vary. With longer peaks, the leader's traffic could make the link just as slow. */
static bool is_jitter_harmless(const struct placement_view *view,
                               const struct placement_voter *peer, uint64_t peak_us)
{
    if (peak_us >= JITTER_US_MAX || !working_link(view->voters, peer))
        return false;
    const struct condition_link l = merge_ends(view->voters, peer);
    return is_shorter(peak_us, 2, min_u64(l.rtt_us, l.rtt_high_us));
}

/* If all links to one member lose packets, each of them is the worst one now and then. */
static struct leader_choice consider(const struct placement_view *view, const struct rank *leader,
                                     const struct rank *other)
{
    struct leader_choice c = {.reason = reason_to_move(view, leader, other),
                              .to = other->voter->id};
    if (c.reason != MOVE_LINK_DOWN && c.reason != MOVE_LINK_SLOW)
        return c;
    if (c.reason == MOVE_LINK_SLOW && is_equally_lossy(view, other->voter))
        return (struct leader_choice){0};
    const struct placement_voter *peer = worst_peer(view, other->voter);
    c.peer = peer->id;
    if (peer == other->voter)
        return c;
    const struct condition_link l = merge_ends(other->voter, peer);
    uint64_t lossy_us = (uint64_t)l.rtt_us + PLACEMENT_LOSSY_US;
    c.doubtful = l.rtt_high_us > lossy_us;
    if (c.reason == MOVE_LINK_SLOW && l.rtt_peak_us > lossy_us &&
        !is_shorter(other->commit_us, 1, leader->commit_us) &&
        !is_jitter_harmless(view, peer, l.rtt_peak_us))
        c.reason = MOVE_NONE;
    return c;
}

struct leader_choice placement_choose_leader(const struct placement_view *view)
{
    const struct rank leader = rank_of(view, &view->voters[0]);
    struct leader_choice choice = {0};
    struct rank best = {0};
    for (const struct placement_voter *v = view->voters + 1; v < view->voters + view->n; v++) {
        const struct rank r = rank_of(view, v);
        const struct leader_choice c = consider(view, &leader, &r);
        if (!v->connected || c.reason == MOVE_NONE || (best.voter && !is_better(&r, &best)))
            continue;
        best = r;
        choice = c;
    }
    return choice;
}

static uint32_t doubled_pause_ms(unsigned moves)
{
    return moves == 0 ? 0 : PLACEMENT_PREFERENCE_MS << min_u64(moves - 1, PAUSE_DOUBLINGS_MAX);
}

/* A flapping link causes repeated moves only if the leadership returns to it. So the pause delays
 * the return, and not the escape, unless several links fail in turn. */
uint32_t placement_pause_ms(enum move_reason reason, unsigned streak)
{
    if (reason == MOVE_DISK_FULL || reason == MOVE_DISK_HUNG)
        return 0;
    if (reason == MOVE_LINK_DOWN)
        return doubled_pause_ms(streak > PLACEMENT_STREAK_MAX ? streak - PLACEMENT_STREAK_MAX : 0);
    return streak < PLACEMENT_STREAK_MAX ? doubled_pause_ms(streak) : PLACEMENT_STREAK_MS;
}
