/* Tracks the state and the round trip of the link to each other member (monitor.h). */
#include "core/base/compare.h"
#include "core/base/mem.h"
#include "db/member/inner.h"

#include <stdlib.h>

#define REVIEW_TICKS 10u /* the statistics are updated once in this many ticks */
/* A link counts as busy for this many ticks after heavy traffic, so that the next status report to
 * the peer includes that fact. */
#define LOAD_TICKS 3u
/* The scheduling delay is this percentile of how late the recent ticks fired, which ignores a
 * single outlier. */
#define LATE_PERCENTILE 97u

struct monitor_link *monitor_link_to(const struct member *m, uint64_t id)
{
    for (size_t i = 0; i < m->monitor.link_n; i++)
        if (m->monitor.links[i]->own.peer == id)
            return m->monitor.links[i];
    return NULL;
}

bool monitor_is_older(const struct member *m, uint64_t id)
{
    unsigned protocol = member_support(m, id).protocol;
    return m->delegate || (protocol != 0 && protocol < CONDITION_PROTOCOL);
}

const struct condition *monitor_report_of(const struct member *m, uint64_t id)
{
    const struct monitor_link *l = monitor_link_to(m, id);
    return l && l->reported && l->heard_ticks > 0 && !monitor_is_older(m, id) ? &l->report : NULL;
}

bool monitor_lags(const struct member *m, uint64_t id)
{
    return consensus_match(m->consensus, id) < m->monitor.committed[0];
}

static void note_load(const struct member *m, struct monitor_link *l)
{
    l->flooded_ns = env_now_ns(m->env) + LOAD_TICKS * MONITOR_TICK_NS;
    l->loaded_ns = l->flooded_ns + SAMPLES_MAX * MONITOR_TICK_NS;
}

void monitor_heard(struct member *m, uint64_t from)
{
    struct monitor_link *l = monitor_link_to(m, from);
    if (l)
        l->heard_ticks =
            max_u64(member_election_ns(m) / MONITOR_TICK_NS, MONITOR_SILENT_MS / MONITOR_TICK_MS);
}

/* Measure a link's traffic as the bytes received between two of the peer's status reports, which it
 * sends once per tick. Measuring by arrival time would mislead, because after a retransmission the
 * bytes of several ticks arrive together. */
void monitor_count_traffic(struct member *m, uint64_t from, size_t bytes, bool complete)
{
    struct monitor_link *l = monitor_link_to(m, from);
    if (!l)
        return;
    if (l->received_bytes + bytes >= MONITOR_LOAD_BYTES)
        note_load(m, l);
    l->received_bytes += complete ? bytes : 0;
}

/* ---- The set of links ---- */

/* Return the link to a member, and create it if necessary. Returns NULL if the table is full. */
static struct monitor_link *ensure_link(struct member *m, uint64_t id)
{
    struct monitor *o = &m->monitor;
    struct monitor_link *l = monitor_link_to(m, id);
    if (l || o->link_n == ARRAY_LEN(o->links))
        return l;
    l = mem_zalloc(sizeof(*l));
    l->own = (struct condition_link){.peer = id, .state = LINK_DOWN};
    size_t at = o->link_n++;
    for (; at > 0 && o->links[at - 1]->own.peer > id; at--)
        o->links[at] = o->links[at - 1];
    o->links[at] = l;
    return l;
}

/* Return true if this member is new, and has not yet received the member list that includes it. */
static bool is_joining(const struct member *m)
{
    const struct members *ms = state_members(m->state);
    return !m->opt.repairs && !members_find(ms, m->id.member) &&
           !members_was_removed(ms, m->id.member);
}

/* A new member gets the member list from the leader. If it has no link to the leader, leadership
 * must first move to a voter that reaches it. So it exchanges reports with any member that sends
 * them. */
struct monitor_link *monitor_link_for_report(struct member *m, uint64_t from)
{
    return is_joining(m) ? ensure_link(m, from) : monitor_link_to(m, from);
}

static void follow_members(struct member *m)
{
    const struct members *ms = state_members(m->state);
    struct monitor *o = &m->monitor;
    size_t kept = 0;
    for (size_t i = 0; i < o->link_n; i++) {
        struct monitor_link *l = o->links[i];
        if (members_find(ms, l->own.peer) || (is_joining(m) && l->heard_ticks > 0))
            o->links[kept++] = l;
        else
            free(l);
    }
    o->link_n = kept;
    for (size_t i = 0; i < ms->n; i++)
        if (ms->v[i]->m.id != m->id.member)
            (void)ensure_link(m, ms->v[i]->m.id);
}

/* ---- Missing links ---- */

bool monitor_others_reach(const struct member *m, uint64_t id)
{
    for (size_t i = 0; i < m->monitor.link_n; i++) {
        uint64_t other = m->monitor.links[i]->own.peer;
        const struct condition *report = monitor_report_of(m, other);
        const struct condition_link *l = report ? condition_link_to(report, id) : NULL;
        if (l && l->state == LINK_UP && consensus_is_connected(m->consensus, other))
            return true;
    }
    return false;
}

bool monitor_is_missing(const struct monitor_link *l)
{
    return l->missing_ms >= (l->has_worked ? PLACEMENT_PREFERENCE_MS : PLACEMENT_REACH_MS);
}

static uint32_t add_tick(uint32_t ms)
{
    return (uint32_t)min_u64((uint64_t)ms + MONITOR_TICK_MS, UINT32_MAX);
}

/* The time while nobody reaches the peer does not count as missing, because the peer may be down.
 * It does not reset the count either: the leaves of a star must still know after a restart of the
 * centre that they cannot reach each other. */
static void count_time(const struct member *m, struct monitor_link *l)
{
    l->has_worked = l->has_worked || l->own.state == LINK_UP;
    l->up_ms = l->own.state == LINK_UP ? add_tick(l->up_ms) : 0;
    if (l->own.state != LINK_DOWN)
        l->missing_ms = 0;
    else if (monitor_others_reach(m, l->own.peer))
        l->missing_ms = add_tick(l->missing_ms);
}

/* ---- Each tick ---- */

static enum link_state classify(const struct member *m, uint64_t peer)
{
    const struct condition *report = monitor_report_of(m, peer);
    /* Without a status report from the peer, the link counts as one-way if other messages arrive,
     * and as down if none do. For example, after startup the leader's first report can be queued
     * behind many entries. */
    if (!report) {
        bool heard = monitor_link_to(m, peer)->heard_ticks > 0 && !monitor_is_older(m, peer);
        return heard ? LINK_ONE_WAY : LINK_DOWN;
    }
    const struct condition_link *back = condition_link_to(report, m->id.member);
    return back && back->state != LINK_DOWN ? LINK_UP : LINK_ONE_WAY;
}

static void set_state(const struct member *m, struct monitor_link *l, enum link_state state)
{
    /* Do not warn if the peer was stopping, or runs a release that sends no status reports. */
    bool expected = l->report.unready || monitor_is_older(m, l->own.peer);
    if (l->own.state == LINK_UP && state != LINK_UP && !expected) {
        log_warn(m->env->log, "peer.link_down", "remote-peer-id", HEX64(l->own.peer), "what",
                 STR(state == LINK_DOWN ? "no messages arrive from the peer"
                                        : "this member's messages do not reach the peer"));
        l->warned = true;
    } else if (state == LINK_UP && l->warned) {
        log_info(m->env->log, "peer.link_up", "remote-peer-id", HEX64(l->own.peer));
        l->warned = false;
    }
    l->own.state = state;
    l->own.between_sites =
        state == LINK_DOWN && m->opt.between_sites && m->opt.between_sites(m->opt.arg, l->own.peer);
}

static void review_link(struct member *m, struct monitor_link *l)
{
    struct round_trip *r = &l->round_trip;
    uint64_t now = env_now_ns(m->env);
    uint64_t late_us = (uint64_t)m->monitor.late_us + l->report.late_us;
    l->usual_us = round_trip_high_us(r, late_us);
    l->own.rtt_us = samples_percentile(&r->recent, 50);
    l->own.rtt_high_us =
        (uint32_t)min_u64(l->usual_us, now < l->loaded_ns ? l->own.rtt_us : UINT32_MAX);
    uint64_t tested_us = (uint64_t)r->base_us + load_test_delay_us(&l->load_test, now);
    l->own.rtt_peak_us =
        (uint32_t)min_u64(max_u64(round_trip_peak_us(r, late_us), tested_us), UINT32_MAX);
    round_trip_end_period(r);
    m->monitor.busiest_bytes = max_u64(m->monitor.busiest_bytes, l->sent_bytes);
    l->sent_bytes = 0;
}

void monitor_links_tick(struct member *m)
{
    struct monitor *o = &m->monitor;
    bool reviews = o->ticks % REVIEW_TICKS == 0;
    follow_members(m);
    if (reviews) {
        o->late_us = samples_percentile(&o->lateness, LATE_PERCENTILE);
        o->busiest_bytes -= o->busiest_bytes / 4;
        o->committed[0] = o->committed[1];
        o->committed[1] = consensus_committed(m->consensus);
    }
    for (size_t i = 0; i < o->link_n; i++) {
        struct monitor_link *l = o->links[i];
        l->heard_ticks -= l->heard_ticks > 0;
        l->reported = l->reported && l->heard_ticks > 0;
        /* While a member receives a snapshot (hold_n > 0), count every link as busy. The snapshot
         * has its own connection, but shares the network. */
        if (m->hold_n > 0)
            note_load(m, l);
        set_state(m, l, classify(m, l->own.peer));
        count_time(m, l);
        l->has_caught_up = l->own.state == LINK_UP && consensus_is_leader(m->consensus) &&
                           (l->has_caught_up || !monitor_lags(m, l->own.peer));
        if (reviews || (l->own.rtt_us == 0 && l->round_trip.recent.added > 0))
            review_link(m, l);
    }
}
