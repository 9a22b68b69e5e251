#include "db/member/monitor.h"

#include "core/base/wr.h"
#include "db/member/inner.h"

#include <stdlib.h>

static void describe(const struct member *m, struct condition *out)
{
    const struct monitor *o = &m->monitor;
    monitor_disk_describe(m, out);
    out->unready = o->handover.leaving || m->stopped[0] || !m->serving.all ||
                   member_is_stalled(m) || env_now_ns(m->env) < o->struggles_until_ns;
    out->priority = m->opt.leader_priority;
    out->late_us = o->late_us;
    out->link_n = 0;
    for (size_t i = 0; i < o->link_n; i++)
        if (!monitor_is_older(m, o->links[i]->own.peer))
            out->links[out->link_n++] = o->links[i]->own;
}

bool member_condition(const struct member *m, uint64_t id, struct condition *out)
{
    if (id == m->id.member) {
        describe(m, out);
        return true;
    }
    const struct condition *report = monitor_report_of(m, id);
    if (report)
        *out = *report;
    return report;
}

void monitor_report(struct member *m)
{
    AUTO(buf_fini) struct buf message = {0};
    struct condition_report report;
    struct condition own;
    describe(m, &own);
    report.condition = own;
    for (size_t i = 0; i < m->monitor.link_n; i++) {
        struct monitor_link *l = m->monitor.links[i];
        if (member_support(m, l->own.peer).protocol < CONDITION_PROTOCOL)
            continue;
        report.ping = round_trip_ping(&l->round_trip, env_now_ns(m->env));
        report.ping.loaded = env_now_ns(m->env) < l->flooded_ns;
        report.move = moves_latest(m);
        if (report.move.reason == MOVE_CPU_SLOW && !member_speaks_protocol_4(m, l->own.peer))
            report.move.reason = MOVE_LINK_SLOW;
        for (size_t k = 0; k < own.link_n; k++)
            report.condition.links[k].between_sites =
                own.links[k].between_sites && member_speaks_protocol_4(m, l->own.peer);
        buf_clear(&message);
        buf_append_u8(&message, MEMBER_MESSAGE_CONDITION);
        condition_encode(&report, &message);
        consensus_send(m->consensus, l->own.peer, buf_slice(&message));
    }
}

enum rc monitor_receive(struct member *m, uint64_t from, struct slice body)
{
    struct condition_report report;
    if (condition_decode(body, &report) != RC_OK)
        return RC_MALFORMED;
    struct monitor_link *l = monitor_link_for_report(m, from);
    if (!l) /* the sender is not yet known as a member */
        return RC_OK;
    l->report = report.condition;
    l->reported = true;
    monitor_heard(m, from);
    round_trip_receive(&l->round_trip, &report.ping, env_now_ns(m->env));
    if (report.ping.loaded)
        l->loaded_ns = env_now_ns(m->env) + SAMPLES_MAX * MONITOR_TICK_NS;
    l->received_bytes = 0;
    moves_learn(m, from, &report.move);
    return RC_OK;
}

/* Return true if this member is the leader and too few voters have free disk space to form a
 * quorum. Further writes would then use up the space that the members with full disks reserve for
 * deletes. */
static bool is_quorum_full(const struct member *m)
{
    const struct consensus_quorum quorum = consensus_quorum(m->consensus);
    size_t full = 0;
    size_t silent = 0;
    for (size_t i = 0; i < m->monitor.link_n; i++) {
        uint64_t id = m->monitor.links[i]->own.peer;
        const struct condition *c = monitor_report_of(m, id);
        full += c && c->disk == DISK_FULL && consensus_is_voter(m->consensus, id);
        silent += !c && !monitor_is_older(m, id) && consensus_is_voter(m->consensus, id);
    }
    return consensus_is_leader(m->consensus) && full > 0 &&
           full + silent + quorum.needed > quorum.voters;
}

static void on_tick(struct timer *t)
{
    struct member *m = CONTAINER_OF(t, struct member, monitor.tick);
    uint64_t late_ns = env_now_ns(m->env) - t->due_ns;
    samples_add(&m->monitor.lateness, samples_us(late_ns));
    m->monitor.ticks++;
    monitor_links_tick(m);
    /* Skip the disk check if this timer fired late: after a pause of the whole process, a healthy
     * write would look hung. */
    if (late_ns <= MONITOR_TICK_NS)
        monitor_disk_tick(m);
    m->monitor.quorum_full = is_quorum_full(m);
    monitor_report(m);
    lease_handover_tick(m);
    handover_tick(m, late_ns > MONITOR_TICK_NS);
}

/* Schedule the next tick of the monitor. A single-member cluster has no ticks, so that it can sleep
 * while idle.
 *
 * The monitor detects a shortage of CPU time by how late the ticks fire. CPU quotas have the same
 * period as the ticks, so ticks at a fixed interval might never be late. The interval is therefore
 * randomized. */
void monitor_turn(struct member *m)
{
    struct monitor *o = &m->monitor;
    if (!state_is_flushing(m->state))
        m->stored_ns = env_now_ns(m->env);
    if (timer_active(&o->tick) || (state_members(m->state)->n <= 1 && o->link_n == 0))
        return;
    o->tick.fire = on_tick;
    env_after(m->env, &o->tick,
              rng_between(m->env->rng, MONITOR_TICK_NS * 4 / 5, MONITOR_TICK_NS * 6 / 5));
}

void monitor_fini(struct member *m)
{
    timer_stop(m->env->timers, &m->monitor.tick);
    for (size_t i = 0; i < m->monitor.link_n; i++)
        free(m->monitor.links[i]);
}
