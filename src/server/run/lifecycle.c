/* Executes the lifecycle steps that the state machine in server/life chooses. No other code opens
 * or closes the member. */
#include "core/base/mem.h"
#include "db/member/conflict.h"
#include "server/run/inner.h"

#include <stdlib.h>

#define REMOVED_MS 500u /* delay before stopping, to answer the client that removed this member */

/* ---- Events ---- */

/* Map an error to a lifecycle event. RC_FOREIGN does not always become LIFE_FOREIGN (the data
 * belongs to another member or cluster). It can also mean that the data files do not match each
 * other. Waiting would not fix that, so that case becomes LIFE_FAILED. */
static enum life_event failure_event(const struct server *s, enum rc rc)
{
    if (rc != RC_FOREIGN || !s->open.member)
        return LIFE_FAILED;
    if (member_has_lost_data(s->open.member))
        return LIFE_LOST_DATA;
    return s->reconciling.reconciler.member ? LIFE_FOREIGN : LIFE_FAILED;
}

static void note_failure(struct server *s, enum rc rc)
{
    s->failure = rc;
    events_add(&s->events, failure_event(s, rc));
}

static void note_damage(struct server *s, const char *what)
{
    free(s->damage);
    s->damage = mem_strdup(what);
    events_add(&s->events, LIFE_DAMAGED);
}

static struct life_step next_step(struct server *s)
{
    const struct member *m = s->open.member;
    if (s->daemon.stopping)
        events_add(&s->events, LIFE_STOP);
    if (m && member_damage(m))
        note_damage(s, member_damage(m));
    bool has_snapshot = m && s->events.pending & LIFE_SNAPSHOT;
    const struct life_facts facts = {
        .has_members_file = reconciling_is_on(&s->reconciling),
        .empty = s->first_start.empty,
        .switching = switching_progress(s),
        .needs_snapshot =
            has_snapshot && member_needs_snapshot(m, s->peer_transport.received_index)};
    return life_next(s->state, s->events.pending, &facts);
}

void server_fail(void *arg, enum rc rc, const char *sentence)
{
    struct server *s = arg;
    err_set(s->err, rc, "%s", sentence);
    note_failure(s, rc);
    if (next_step(s).action == LIFE_EXIT)
        log_error(s->env->log, "server.stopping", "why", STR(sentence));
    /* stop even in the middle of a lifecycle step, because no further write is safe */
    io_loop_stop(s->loop);
}

/* The member has found its database damaged. Copy its description of the damage now, because the
 * member may be freed before the description is used. */
void server_on_damage(void *arg, bool midway)
{
    struct server *s = arg;
    s->conns.muted = s->conns.muted || midway;
    note_damage(s, member_damage(s->open.member));
}

/* This member was removed from the cluster, which is not a failure. Like etcd, the server exits
 * with status 0, so that it is not restarted. */
static void on_removal_answered(struct timer *t)
{
    struct server *s = CONTAINER_OF(t, struct server, removed);
    if (!reconciling_is_on(&s->reconciling))
        log_warn(
            s->env->log, "server.stopping", "why",
            STR("the member has been permanently removed from the cluster, and its data cannot be "
                "used again: to rejoin, run `member add` and start with an empty data directory"));
    events_add(&s->events, LIFE_REMOVED);
}

void server_on_removed(void *arg)
{
    struct server *s = arg;
    s->removed.fire = on_removal_answered;
    if (!timer_active(&s->removed))
        env_after(s->env, &s->removed, REMOVED_MS * (uint64_t)NS_PER_MS);
}

void server_adopt_data(struct server *s)
{
    repair_init(&s->repair, s->env, &s->dir, &s->peer_transport);
    if (s->dir.fresh && datadir_has_log(&s->dir, s->env->disk))
        note_damage(s, "the file is missing or empty");
}

/* ---- Steps ---- */

static bool follows(void *arg)
{
    return !consensus_is_leader(member_consensus(((const struct server *)arg)->open.member));
}

static bool has_begun_transfer(void *arg)
{
    return !member_transfer_is_postponed(((const struct server *)arg)->open.member);
}

static bool has_handed_over(void *arg)
{
    return member_has_handed_over(((const struct server *)arg)->open.member);
}

static bool has_no_clients(void *arg)
{
    const struct server *s = arg;
    return !s->conns.open.next || list_empty(&s->conns.open);
}

/* Transfer the leadership before leaving, so that the other members do not have to wait for an
 * election timeout. */
static void transfer_leadership(struct server *s)
{
    uint32_t timeout_ms = (uint32_t)s->conf->election_timeout_ms;
    if (member_transfer(s->open.member, 0, MOVE_LEAVING) == RC_OK) {
        io_loop_run_until(s->loop, MEMBER_POSTPONED_TIMEOUTS * timeout_ms, has_begun_transfer, s);
        io_loop_run_until(s->loop, timeout_ms, follows, s);
    }
    if (follows(s) && !member_damage(s->open.member))
        io_loop_run_until(s->loop, timeout_ms, has_handed_over, s);
}

static void drain_clients(struct server *s)
{
    server_stop_listening(s);
    api_end_streams(s->open.services.api);
    http_conns_shutdown(&s->conns);
    io_loop_run_until(s->loop, IO_DRAIN_MS, has_no_clients, s);
    switching_flush(s);
}

/* Do the parts of a lifecycle step that need the member, before the step closes the member. */
static void prepare(struct server *s, const struct life_step *step)
{
    bool exits = step->action == LIFE_EXIT;
    if (step->action == LIFE_REPAIR)
        repair_begin(&s->repair, s->open.storage, s->damage);
    /* tell the reconciler the member's IDs, which it lacks if opening the member failed */
    if (step->action == LIFE_LEAVE)
        reconciler_set_member(&s->reconciling.reconciler, s->open.member);
    if (step->close != LIFE_CLOSE_NONE && s->events.pending & LIFE_DAMAGED && !exits)
        s->conns.muted = true;
    if (step->hands_over && s->open.services.api) {
        transfer_leadership(s);
        if (exits)
            drain_clients(s);
    }
    if (exits)
        server_stop_listening(s);
}

static void run_loop(struct server *s)
{
    s->events.running = s->loop;
    io_loop_run(s->loop);
    s->events.running = NULL;
}

static enum rc act(struct server *s, const struct life_step *step, struct err *err)
{
    switch (step->action) {
    case LIFE_RUN:
        if (s->started)
            run_loop(s);
        return RC_OK;
    case LIFE_OPEN:
    case LIFE_REPAIR:
        return server_open(s, step, err);
    case LIFE_INSTALL:
        return server_install(s, err);
    case LIFE_DECLINE:
        peers_decline(s->peer_transport.peers);
        return RC_OK;
    case LIFE_REREAD_ETCD:
        return switching_reread(s, err);
    case LIFE_DISCARD_CACHE:
        return switching_discard_cache(s, err);
    case LIFE_END_SWITCH:
        return switching_end(s, err);
    case LIFE_GIVE_UP:
        return switching_give_up(s, err);
    case LIFE_LEAVE:
        membership_leave(s, step->waits_as);
        return RC_OK;
    case LIFE_RETIRE:
        return membership_retire(s, err);
    case LIFE_ADOPT:
        return membership_adopt(s, err);
    case LIFE_EXIT:
        break;
    }
    return RC_OK;
}

static void execute(struct server *s, const struct life_step *step)
{
    prepare(s, step);
    if (step->close != LIFE_CLOSE_NONE)
        server_close(s, step);
    s->events.pending &= ~step->handled;
    s->state = step->next;
    enum rc rc = act(s, step, s->err);
    if (rc == RC_OK)
        return;
    /* Finding a damaged database during LIFE_OPEN is not a failure, because the next step replaces
     * the database. */
    if (step->action == LIFE_OPEN && s->open.member && member_damage(s->open.member) &&
        !server_has_failed(s))
        *s->err = (struct err){0};
    else
        note_failure(s, rc);
}

enum rc server_advance(struct server *s)
{
    for (;;) {
        struct life_step step = next_step(s);
        if (step.action == LIFE_EXIT)
            return s->failure;
        execute(s, &step);
        if (step.action == LIFE_RUN && !s->started)
            return RC_OK;
    }
}

void server_stop(struct server *s, enum rc rc)
{
    events_add(&s->events, rc == RC_OK ? LIFE_STOP : LIFE_FAILED);
    struct life_step step = next_step(s);
    execute(s, &step);
}
