/* Connects the member, the interim Raft member and etcd's WAL. */
#include "switch/engine/engine.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "db/member/repair.h"
#include "db/state/etcd_version.h"
#include "switch/engine/inner.h"
#include "switch/entries/entries.h"

#include <stdlib.h>

#define TICK_NS         (250ull * NS_PER_MS) /* the interval of reports */
#define RELEASE_WAIT_NS (10ull * NS_PER_S)   /* after a start, for the first connection to a peer */

/* ---- The member's delegate ---- */

static struct switch_engine *engine_of(struct consensus_delegate *d)
{
    return CONTAINER_OF(d, struct switch_engine, delegate.consensus);
}

static struct delegate_view view(struct consensus_delegate *d)
{
    const struct switch_engine *e = engine_of(d);
    struct interim_status s = e->raft ? interim_status(e->raft) : (struct interim_status){0};
    return (struct delegate_view){.term = etcd_wal_hard_state(e->opt.wal).term,
                                  .leader = s.leader,
                                  .committed = max_u64(s.commit, e->learned),
                                  .last_index = etcd_wal_last_index(e->opt.wal),
                                  .term_start = s.term_start,
                                  .transferee = s.transferee};
}

static bool is_connected(struct consensus_delegate *d, uint64_t id)
{
    return switch_peer(engine_of(d), id)->program != SWITCH_UNREACHABLE;
}

static uint64_t match(struct consensus_delegate *d, uint64_t id)
{
    const struct switch_engine *e = engine_of(d);
    return e->raft ? interim_match(e->raft, id) : 0;
}

static enum rc transfer(struct consensus_delegate *d, uint64_t to)
{
    struct switch_engine *e = engine_of(d);
    return e->raft ? interim_transfer(e->raft, to) : RC_NOT_LEADER;
}

static void ask_read_index(struct consensus_delegate *d, uint64_t number)
{
    struct switch_engine *e = engine_of(d);
    if (e->raft)
        interim_read(e->raft, number);
}

static void flush_raft(struct switch_engine *e)
{
    if (e->raft)
        interim_flush(e->raft);
    else
        etcd_wal_submit(e->opt.wal);
}

/* The first flush may commit entries. The second sends what their clients have asked for next. */
static void flush(struct consensus_delegate *d)
{
    struct switch_engine *e = engine_of(d);
    if (!e->member || e->halted)
        return;
    flush_raft(e);
    switch_apply(e);
    consensus_step_reads(e->consensus);
    flush_raft(e);
    if (switch_can_apply(e))
        switch_wake(e);
}

static void finish(struct consensus_delegate *d)
{
    struct switch_engine *e = engine_of(d);
    while (e->entry.index != 0 && switch_can_apply(e))
        switch_apply(e);
}

static enum etcd_error refusal(struct member_delegate *d, struct slice command)
{
    struct switch_engine *e = engine_of(&d->consensus);
    if (e->own.suspended)
        return ETCD_NO_LEADER;
    /* After the end of etcd's log, the command waits for libraft. */
    return e->raft ? entries_check_proposal(e->state, command) : ETCD_OK;
}

static void propose(struct member_delegate *d, struct slice command, bool stays)
{
    struct switch_engine *e = engine_of(&d->consensus);
    AUTO(arena_fini) struct arena arena = {0};
    if (!e->raft)
        return;
    struct raftpb_entry entry = entries_to_etcd(e->state, command, &arena);
    if (stays)
        interim_append(e->raft, entry.data);
    else
        interim_propose(e->raft, entry.type, entry.data);
}

static void ask_leader(struct member_delegate *d, const struct leader_rpc *a)
{
    const struct switch_engine *e = engine_of(&d->consensus);
    if (a->question != MEMBER_PROGRESS) /* only a promotion needs it, which is refused */
        e->opt.ask_leader(e->opt.arg, a->asked, a->question, a->id, a->number);
}

/* ---- Callbacks of Raft and the WAL ---- */

static void send_message(void *arg, const struct raftpb_message *m)
{
    const struct switch_engine *e = arg;
    e->opt.send(e->opt.arg, m);
}

static bool runs_moat(void *arg, uint64_t id)
{
    return switch_peer(arg, id)->program == SWITCH_MOAT;
}

static void on_read(void *arg, uint64_t number, uint64_t index)
{
    struct switch_engine *e = arg;
    consensus_confirm_read(e->consensus, number, index);
    switch_wake(e);
}

static void on_snapshot(void *arg, const struct raftpb_snapshot *snapshot)
{
    struct switch_engine *e = arg;
    e->halted = true;
    e->opt.on_snapshot(e->opt.arg, snapshot);
}

static void on_fatal(void *arg, const char *sentence)
{
    switch_fail(arg, RC_CORRUPT, sentence);
}

static void on_durable(void *arg)
{
    const struct switch_engine *e = arg;
    if (e->phase == SWITCH_ETCD_PROTOCOL)
        member_report_log(e->member, RC_OK, NULL);
}

static void on_wal_error(void *arg, enum rc rc, const char *sentence)
{
    struct switch_engine *e = arg;
    if (e->phase != SWITCH_ETCD_PROTOCOL)
        return;
    if (rc == RC_NO_SPACE)
        member_report_log(e->member, rc, sentence);
    else
        switch_fail(e, rc, sentence);
}

/* ---- Start and stop ---- */

static void on_wake(struct timer *t)
{
    (void)t; /* the work is done at the end of the iteration */
}

/* Only the leader renews and expires leases, which a suspended member cannot do. */
static void hand_over_if_suspended(struct switch_engine *e)
{
    for (size_t i = 0; e->own.suspended && i < ARRAY_LEN(e->peers); i++) {
        const struct takeover_report *r = switch_report_of(e, e->peers[i].id);
        if (r && !r->suspended && r->applied >= interim_status(e->raft).term_start &&
            interim_transfer(e->raft, e->peers[i].id) == RC_OK)
            return;
    }
}

static void on_tick(struct timer *t)
{
    struct switch_engine *e = CONTAINER_OF(t, struct switch_engine, tick);
    e->report_due = true;
    if (e->raft) {
        switch_log_blocker(e);
        hand_over_if_suspended(e);
    }
    env_after(e->env, t, TICK_NS);
}

/* etcd's layout (pkg/idutil): 2 bytes of the member ID, 5 bytes of the time in milliseconds, and a
 * counter. Another layout could produce the ID of an etcd member's request, and complete it. */
static uint64_t first_request_id(const struct switch_engine *e)
{
    uint64_t ms = e->env->clock->wall_ns(e->env->clock) / NS_PER_MS;
    return e->self << 48 | (ms & 0xffffffffff) << 8;
}

struct switch_engine *switch_new(const struct switch_options *opt)
{
    struct switch_engine *e = mem_alloc(sizeof(*e));
    *e = (struct switch_engine){
        .opt = *opt,
        .env = opt->env,
        .self = etcd_wal_owner(opt->wal).member,
        .wake.fire = on_wake,
        .tick.fire = on_tick,
        .own = {
            .holds = opt->holds, .locked = opt->locked, .probes = true, .link = LINK_UNCHECKED}};
    e->delegate = (struct member_delegate){
        .consensus = {view, is_connected, match, transfer, ask_read_index, flush, finish},
        .first_request_id = first_request_id(e),
        .suspension = e->suspension.text,
        .refusal = refusal,
        .propose = propose,
        .ask_leader = ask_leader};
    return e;
}

void switch_free(struct switch_engine *e)
{
    if (!e)
        return;
    if (e->member)
        member_end_delegation(e->member);
    takeover_cancel_digest(e);
    interim_free(e->raft);
    etcd_wal_end_callbacks(e->opt.wal);
    timer_stop(e->env->timers, &e->wake);
    timer_stop(e->env->timers, &e->tick);
    arena_fini(&e->arena);
    free(e);
}

struct member_delegate *switch_delegate(struct switch_engine *e)
{
    return &e->delegate;
}

static enum rc start_raft(struct switch_engine *e, struct err *err)
{
    const struct member_options *opt = member_options(e->member);
    const struct etcd_wal_writer writer = {.segment_bytes = e->opt.segment_bytes,
                                           .arg = e,
                                           .on_durable = on_durable,
                                           .on_error = on_wal_error};
    struct raftpb_conf_state conf;
    struct slice reason;
    enum rc rc = etcd_wal_begin_writing(e->opt.wal, &writer, err);
    if (rc != RC_OK)
        return rc;
    entries_conf_state(e->state, &conf);
    e->raft = interim_new(&(struct interim_options){
        .env = e->env,
        .wal = e->opt.wal,
        .election_ms = opt->election_ms ? opt->election_ms : CONSENSUS_ELECTION_MS,
        .heartbeat_ms = opt->heartbeat_ms ? opt->heartbeat_ms : CONSENSUS_HEARTBEAT_MS,
        .applied = state_applied(e->state),
        .conf = &conf,
        .arg = e,
        .send = send_message,
        .runs_moat = runs_moat,
        .ends_log = switch_is_takeover_entry,
        .on_read = on_read,
        .on_snapshot = on_snapshot,
        .on_fatal = on_fatal});
    log_info(e->env->log, "switch.started", "cluster-version",
             STR(arena_printf(&e->arena, "3.%u", state_etcd_version(e->state))), "what",
             STR(e->own.locked ? "this member continues the interrupted takeover"
                               : "this member uses etcd's protocol and files; until the takeover "
                                 "begins, etcd can be put back"));
    if (state_get_meta(e->state, SLICE_LIT(SWITCH_META_SUSPENDED), &reason) == RC_OK)
        switch_suspend(e, arena_string(&e->arena, reason));
    return RC_OK;
}

enum rc switch_start(struct switch_engine *e, struct member *m, struct err *err)
{
    e->member = m;
    e->state = member_state(m);
    e->consensus = member_delegated_consensus(m);
    e->own.level = member_options(m)->level_max;
    e->own.sorts_roles = true;
    e->release_until_ns = env_now_ns(e->env) + RELEASE_WAIT_NS;
    env_after(e->env, &e->tick, TICK_NS);
    switch_wake(e);
    uint64_t end = state_level_mark(e->state).index;
    if (end == 0)
        return start_raft(e, err);
    ending_learn(e, end, etcd_wal_term(e->opt.wal, end));
    if (member_delegate(m))
        return ending_take_over(e, err);
    e->phase = SWITCH_TAKEN_OVER;
    return RC_OK;
}

/* ---- Events ---- */

void switch_turn(struct switch_engine *e)
{
    if (e->halted || *member_stopped(e->member) || member_damage(e->member))
        return;
    e->turn_ns = env_now_ns(e->env);
    if (e->raft) {
        switch_check_links(e);
        takeover_step(e);
    } else if (e->phase == SWITCH_ETCD_PROTOCOL && state_level(e->state) > LEVEL_BASE) {
        struct err err = {0};
        if (ending_take_over(e, &err) != RC_OK)
            switch_fail(e, err.rc, err.text);
    } else if (e->phase == SWITCH_TAKEN_OVER && switch_all_have_taken_over(e) &&
               consensus_leader(e->consensus) != 0) { /* the clean-up would delay the election */
        e->phase = SWITCH_FINISHED;
    }
    switch_send_reports(e);
}

enum switch_phase switch_phase(const struct switch_engine *e)
{
    return e->phase;
}

void switch_receive(struct switch_engine *e, const struct raftpb_message *m)
{
    if (e->raft && !e->halted)
        interim_receive(e->raft, m);
}
