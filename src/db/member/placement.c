#include "db/member/placement.h"

#include "core/base/compare.h"
#include "core/base/must.h"

#include <stdlib.h>

enum storing { STORES_NOTHING, STORES_DELETES, STORES_ALL, STORING_COUNT };

/* The ranking criteria, most important first. */
enum criterion { ELIGIBLE, STORING, VOTERS, LEARNERS, OWN_DISK, PRIORITY, LATENCY, NO_CRITERION };

struct rank {
    const struct placement_voter *voter;
    int64_t by[LATENCY]; /* the score for each criterion; higher is better */
    uint64_t latency_us;
    bool lossy; /* one of the voter's links to other followers loses packets */
};

/* ---- Members and links ---- */

static enum storing storing_of(const struct placement_view *view, const struct placement_voter *v)
{
    enum disk_state disk = v->condition ? v->condition->disk : DISK_OK;
    if (disk == DISK_HUNG || disk == DISK_DAMAGED || (v == view->voters && view->wal_hung_us > 0))
        return STORES_NOTHING;
    return disk == DISK_FULL ? STORES_DELETES : STORES_ALL;
}

static bool is_slow(const struct condition *c)
{
    return c->disk == DISK_SLOW || c->late_us >= PLACEMENT_LATE_US;
}

/* Return the link from `from` to member `to`, or NULL unless it works in both directions. */
static const struct condition_link *working_link(const struct condition *from, uint64_t to)
{
    const struct condition_link *l = from ? condition_link_to(from, to) : NULL;
    return l && l->state == LINK_UP ? l : NULL;
}

/* Estimate the round trip between two voters. The leader's links are measured under their real
 * load. A link between two followers is idle, so use the worst delay that either end has seen or
 * that a load test has caused. */
static uint64_t delay_us(const struct placement_view *view, const struct placement_voter *a,
                         const struct placement_voter *b)
{
    const struct placement_voter *leader = view->voters;
    const struct condition_link *forth = working_link(a->condition, b->id);
    const struct condition_link *back = working_link(b->condition, a->id);
    if (a == leader || (b == leader && back))
        return (a == leader ? forth : back)->rtt_high_us;
    uint64_t us = max_u64(forth->rtt_high_us, forth->rtt_peak_us);
    us = max_u64(us, back ? back->rtt_peak_us : 0);
    /* A link that loses packets gets worse under load. So if the link from a to b loses packets,
     * assume that it is at least as slow as the leader's link to b. The exception is a link whose
     * worst round trip is at most half the median round trip of the leader's link. */
    const struct condition_link *current = working_link(leader->condition, b->id);
    if (current && us >= (uint64_t)forth->rtt_us + PLACEMENT_LOSSY_US && 2 * us > current->rtt_us)
        return max_u64(us, current->rtt_high_us);
    return us;
}

static bool lacks_reports(const struct placement_view *view)
{
    for (size_t i = 0; i < view->n; i++)
        if (view->voters[i].older || view->voters[i].unreported)
            return true;
    return false;
}

/* Return true if `from` can reach `to`. If the status reports of some members are missing, assume
 * that a voter reaches the same voters as the leader does, unless its own report can tell. */
static bool reaches(const struct placement_view *view, const struct placement_voter *from,
                    const struct placement_voter *to)
{
    if (lacks_reports(view) && (from == view->voters || !from->condition || to->older))
        return to == view->voters || to->connected;
    return from == to || working_link(from->condition, to->id);
}

/* Return a member that the voter reaches and to which the leader's link is missing, or 0. */
static uint64_t missing_peer(const struct placement_view *view, const struct placement_voter *v)
{
    for (size_t i = 0; i < view->missing_n; i++)
        if (working_link(v->condition, view->missing[i]))
            return view->missing[i];
    return 0;
}

/* ---- Eligibility ---- */

/* Return true if the voter can become the leader now. If the leader's WAL hangs, the voter
 * qualifies only if its own WAL is faster. When both are slow, as on overloaded shared storage, a
 * transfer would only add a pause. */
static bool can_take_over(const struct placement_view *view, const struct rank *r)
{
    const struct placement_voter *v = r->voter;
    const struct condition *c = v->condition;
    bool willing = c ? !c->unready && working_link(view->voters[0].condition, v->id) : v->older;
    bool faster = v->stored > view->voters[0].stored &&
                  (c ? (uint64_t)c->sync_us : 0) * CONDITION_HUNG_SYNCS <= view->wal_hung_us;
    return willing && !v->lags && !v->removed && r->by[STORING] > STORES_NOTHING &&
           (view->wal_hung_us == 0 || faster);
}

/* ---- Ranking ---- */

/* Score what the cluster could store with this voter as the leader: all writes, only deletes, or
 * nothing. That depends on the voter's own disk and on the disks of a quorum. If the voter's disk
 * is nearly full, treat it as full, because leadership would soon have to move again. There are two
 * exceptions: the current leader's disk is also nearly full, but not yet full; or the voter would
 * serve a member that the leader cannot reach. */
static void rank_disks(const struct placement_view *view, struct rank *r)
{
    const struct condition *leader = view->voters[0].condition;
    const struct condition *c = r->voter->condition;
    /* able[s]: how many reachable voters can store at least s (nothing, deletes, or all writes) */
    size_t able[STORING_COUNT] = {0};
    for (const struct placement_voter *v = view->voters; v < view->voters + view->n; v++)
        for (enum storing s = STORES_NOTHING; s <= storing_of(view, v); s++)
            able[s] += reaches(view, r->voter, v);
    enum storing own = storing_of(view, r->voter);
    if (own == STORES_ALL && c && c->tight && (!leader->tight || leader->disk == DISK_FULL) &&
        !missing_peer(view, r->voter))
        own = STORES_DELETES;
    r->by[OWN_DISK] = r->by[STORING] = own;
    while (r->by[STORING] > STORES_NOTHING && able[r->by[STORING]] <= view->n / 2)
        r->by[STORING]--;
}

/* Score the voter's links, and estimate the write latency with this voter as the leader. A write
 * travels from its member to the leader and back, and waits until a quorum has synced it. It also
 * waits for the leader's own disk and CPU, which matters if either is slow. */
static void rank_links(const struct placement_view *view, struct rank *r)
{
    const struct condition *own = r->voter->condition;
    uint64_t synced_us[ARRAY_LEN(view->voters)] = {own->sync_us};
    uint64_t travel_us = 0;
    size_t n = 1;
    for (const struct placement_voter *v = view->voters; v < view->voters + view->n; v++) {
        const struct condition_link *l = working_link(own, v->id);
        if (v == r->voter || !l)
            continue;
        synced_us[n++] = delay_us(view, r->voter, v) + (v->condition ? v->condition->sync_us : 0);
        travel_us += delay_us(view, r->voter, v);
        if (v != view->voters && l->rtt_high_us > (uint64_t)l->rtt_us + PLACEMENT_LOSSY_US)
            r->lossy = true;
    }
    qsort(synced_us, n, sizeof(*synced_us), compare_u64);
    uint64_t commit_us = n > view->n / 2 ? synced_us[view->n / 2] : UINT32_MAX;
    r->latency_us = max_u64(commit_us, own->disk == DISK_SLOW ? own->sync_us : 0) + travel_us / n;
    if (max_u64(own->late_us, view->voters[0].condition->late_us) >= PLACEMENT_LATE_US)
        r->latency_us += own->late_us;
    r->by[VOTERS] = (int64_t)n;
    r->by[LEARNERS] = 1 - (int64_t)n;
    for (size_t i = 0; i < own->link_n; i++)
        r->by[LEARNERS] += own->links[i].state == LINK_UP;
}

/* Score the voter's priority, which is ignored if the voter is slow and the leader is fast. A
 * preferred voter is excused if the leader stalls too, and at least half as long. Otherwise no
 * priority would apply on a busy host that stalls all members. */
static int32_t priority_of(const struct placement_view *view, const struct condition *c)
{
    const struct condition *leader = view->voters[0].condition;
    bool stalls_alike = view->late_us >= PLACEMENT_LATE_US && view->late_us >= c->late_us / 2;
    bool excused = stalls_alike && c->priority > leader->priority && c->disk != DISK_SLOW;
    return is_slow(c) && !is_slow(leader) && !excused ? INT32_MIN : c->priority;
}

static struct rank rank_of(const struct placement_view *view, const struct placement_voter *v)
{
    const struct condition *c = v->condition;
    struct rank r = {.voter = v};
    rank_disks(view, &r);
    r.by[ELIGIBLE] = v == view->voters || can_take_over(view, &r);
    if (lacks_reports(view)) {
        /* Incomplete reports are no reason to move, but they can be a reason to stay. */
        for (const struct placement_voter *to = view->voters; to < view->voters + view->n; to++)
            r.by[VOTERS] -= reaches(view, view->voters, to) && !reaches(view, v, to);
        return r;
    }
    if (!c)
        return r;
    rank_links(view, &r);
    if (view->pinned && !view->leaving)
        r.latency_us = 0;
    else
        r.by[PRIORITY] = priority_of(view, c);
    return r;
}

/* ---- Comparing voters ---- */

/* Return the criterion by which a outranks b, or NO_CRITERION if it does not. */
static enum criterion advantage_of(const struct rank *a, const struct rank *b)
{
    for (enum criterion i = ELIGIBLE; i < LATENCY; i++)
        if (a->by[i] != b->by[i])
            return a->by[i] > b->by[i] ? i : NO_CRITERION;
    bool faster =
        2 * a->latency_us <= b->latency_us && a->latency_us + PLACEMENT_GAIN_US <= b->latency_us;
    return faster ? LATENCY : NO_CRITERION;
}

/* Return true if a is a better new leader than b. If they rank equally, prefer the longer log,
 * because that voter can take over sooner. */
static bool is_better_successor(const struct rank *a, const struct rank *b)
{
    return advantage_of(a, b) != NO_CRITERION ||
           (advantage_of(b, a) == NO_CRITERION && a->voter->stored > b->voter->stored);
}

/* ---- Explaining the choice ---- */

/* Return the member at the end of the leader's worst link, among those that `next` reaches. */
static uint64_t worst_peer(const struct condition *leader, const struct placement_voter *next)
{
    uint64_t worst = next->id;
    uint64_t worst_us = 0;
    for (const struct condition_link *l = leader->links; l < leader->links + leader->link_n; l++) {
        uint64_t us = l->state == LINK_UP ? l->rtt_high_us : UINT64_MAX;
        if (us >= worst_us && (l->peer == next->id || working_link(next->condition, l->peer))) {
            worst = l->peer;
            worst_us = us;
        }
    }
    return worst;
}

static enum move_reason reason_for(const struct placement_view *view, enum criterion criterion)
{
    const struct condition *leader = view->voters[0].condition;
    must(leader);
    if (criterion == PRIORITY)
        return MOVE_PRIORITY;
    if (criterion == LATENCY && is_slow(leader))
        return leader->disk == DISK_SLOW ? MOVE_DISK_SLOW : MOVE_CPU_SLOW;
    if (criterion == LATENCY)
        return MOVE_LINK_SLOW;
    if (criterion == VOTERS || criterion == LEARNERS ||
        storing_of(view, view->voters) == STORES_ALL)
        return MOVE_LINK_DOWN;
    return leader->disk == DISK_FULL ? MOVE_DISK_FULL : MOVE_DISK_HUNG;
}

static struct leader_choice explain(const struct placement_view *view, const struct rank *next,
                                    enum criterion criterion)
{
    struct leader_choice c = {.reason = reason_for(view, criterion),
                              .to = next->voter->id,
                              .patience_ms = PLACEMENT_PREFERENCE_MS};
    if (c.reason == MOVE_DISK_FULL || c.reason == MOVE_DISK_HUNG)
        c.patience_ms = 0;
    /* If only the candidate's own disk is better, the transfer allows no further writes. Do not
     * hurry while a voter is absent: that voter may be restarting, and have no link to the
     * candidate. */
    if (criterion == OWN_DISK && !lacks_reports(view) && next->by[VOTERS] < (int64_t)view->n)
        c.patience_ms = PLACEMENT_PREFERENCE_MS;
    /* If the leader's link to a voter is down, shorten the wait before the transfer to
     * PLACEMENT_REACH_MS. Keep the longer wait if the candidate's links lose packets, because such
     * links are often down only briefly. */
    if (c.reason == MOVE_LINK_DOWN && criterion != LEARNERS && !next->lossy)
        c.patience_ms = PLACEMENT_REACH_MS;
    if (c.reason == MOVE_LINK_DOWN || c.reason == MOVE_LINK_SLOW)
        c.peer = worst_peer(view->voters[0].condition, next->voter);
    /* Waiting does not bring a missing link back. An election ignores links, so correct its result
     * at once. After a transfer, keep a short wait, so that leadership cannot move in a fast
     * circle. */
    if (c.reason == MOVE_LINK_DOWN && missing_peer(view, next->voter)) {
        c.peer = missing_peer(view, next->voter);
        c.patience_ms = view->elected ? 0 : PLACEMENT_REACH_MS;
    }
    return c;
}

/* Return true if the successor reaches fewer voters than the leaving leader, and has a quorum only
 * as long as that leader runs. This describes a leaf of a star. As the leader it would cut off the
 * other leaves, now and again when the centre is back. */
static bool depends_on_leader(const struct placement_view *view, const struct rank *successor,
                              const struct rank *leader)
{
    for (size_t i = 1; i < view->n; i++)
        if (view->voters[i].connected && view->voters[i].recent)
            return false;
    return !lacks_reports(view) && successor->voter->condition &&
           successor->by[VOTERS] < leader->by[VOTERS] &&
           successor->by[VOTERS] - 1 <= (int64_t)view->n / 2;
}

struct leader_choice placement_choose_leader(const struct placement_view *view)
{
    const struct rank leader = rank_of(view, view->voters);
    struct rank best = {0};
    for (const struct placement_voter *v = view->voters + 1; v < view->voters + view->n; v++) {
        const struct rank r = rank_of(view, v);
        if (v->connected && (view->leaving || advantage_of(&r, &leader) != NO_CRITERION) &&
            (!best.voter || is_better_successor(&r, &best)))
            best = r;
    }
    if (!best.voter || (view->leaving && depends_on_leader(view, &best, &leader)))
        return (struct leader_choice){0};
    if (view->leaving)
        return (struct leader_choice){.reason = MOVE_LEAVING, .to = best.voter->id};
    /* A disk that is only slow looks hung to its leader, and merely slow afterwards. The lead would
     * go back and forth between that member and a successor that cuts off other members. */
    if (view->wal_may_be_slow && best.by[VOTERS] < leader.by[VOTERS])
        return (struct leader_choice){0};
    return explain(view, &best, advantage_of(&best, &leader));
}

/* Back off after repeated leadership transfers, which a flapping link can cause. A transfer away
 * from a member with a failed link or a bad disk is never delayed. It is enough to delay the other
 * transfers, because only they can bring leadership back to that member. */
uint32_t placement_pause_ms(enum move_reason reason, unsigned streak)
{
    if (streak <= 1 || reason == MOVE_LINK_DOWN || move_reason_is_disk(reason))
        return 0;
    return streak < PLACEMENT_STREAK_MAX ? PLACEMENT_PREFERENCE_MS << (streak - 1)
                                         : PLACEMENT_STREAK_MS;
}
