/* Applies etcd's committed entries to the member. A suspended member applies only membership
 * changes, which it needs in order to vote. */
#include "db/member/repair.h"
#include "db/state/entry.h"
#include "db/state/etcd_version.h"
#include "switch/engine/inner.h"
#include "switch/entries/entries.h"
#include "wire/suspension.h"

#include <inttypes.h>

/* A long replay must not keep the member from answering its peers. */
#define ENTRIES_PER_TURN 2000u
#define NS_PER_TURN      (10ull * NS_PER_MS)

#define REPLACE_MEMBER "remove this member, and add it again with an empty data directory"

void switch_suspend(struct switch_engine *e, const char *why)
{
    if (e->own.suspended || state_level(e->state) > LEVEL_BASE)
        return;
    e->own.suspended = e->report_due = true;
    takeover_cancel_digest(e);
    state_put_meta(e->state, SLICE_LIT(SWITCH_META_SUSPENDED), slice_str(why));
    err_set(&e->suspension, RC_FOREIGN, SUSPENSION_PREFIX "%s; %s", why,
            e->own.locked
                ? REPLACE_MEMBER
                : "run etcd on this member until it has caught up and stored a new write, "
                  "then swap it again");
    log_error(e->env->log, "switch.suspended", "why", STR(e->suspension.text));
}

bool switch_is_takeover_entry(const struct raftpb_entry *entry)
{
    return entry->type == RAFTPB_ENTRY_NORMAL && entry_raises_to(entry->data) != 0;
}

static bool may_learn_release(const struct switch_engine *e)
{
    const struct etcd_flags *flags = state_etcd_flags(e->state);
    return flags->logins == 0 && flags->reported_logins == 0 && state_members(e->state)->n > 1 &&
           env_now_ns(e->env) < e->release_until_ns;
}

bool switch_can_apply(const struct switch_engine *e)
{
    uint64_t next = state_applied(e->state) + 1;
    if (e->halted || *member_stopped(e->member) || member_damage(e->member))
        return false;
    if (e->awaits_release && may_learn_release(e))
        return false;
    return e->entry.index != 0 ||
           (next <= switch_committed(e) && next <= etcd_wal_durable_index(e->opt.wal) &&
            !state_congested(e->state));
}

/* The leader has checked all of this, but the operator may have replaced files since. */
static enum rc check_takeover(const struct switch_engine *e, struct slice command, struct err *why)
{
    if (!e->own.locked || e->own.suspended)
        return err_set(why, RC_FOREIGN, "ends etcd's log, but this member %s; " REPLACE_MEMBER,
                       e->own.suspended ? "is suspended" : "still has etcd's database");
    return entry_check(command, e->own.level, why);
}

/* An etcd release that lists an updated learner as a voter rejects its promotion, and accepts one
 * more learner. Other releases do the opposite. */
static enum rc check_conf_change(const struct switch_engine *e, const struct raftpb_entry *entry,
                                 struct err *why)
{
    const struct members *ms = state_members(e->state);
    struct raftpb_conf_change c;
    if (entry->type != RAFTPB_ENTRY_CONF_CHANGE ||
        raftpb_conf_change_decode(entry->data, &c) != RC_OK)
        return RC_OK;
    for (size_t i = 0; i < ms->n; i++) {
        const struct pb_member *m = &ms->v[i]->m;
        bool promotes = c.type == RAFTPB_ADD_NODE && c.node_id == m->id;
        if (m->is_learner && (promotes || c.type == RAFTPB_ADD_LEARNER) &&
            etcd_wal_updates_member(e->opt.wal, m->id, entry->index))
            return err_set(why, RC_UNSUPPORTED,
                           "adds or promotes a learner after `member update` on learner %" PRIx64
                           ", and etcd's releases disagree on the resulting voters",
                           m->id);
    }
    return RC_OK;
}

static struct slice translate(struct switch_engine *e, const struct raftpb_entry *entry)
{
    struct slice command = {0};
    struct err why = {0};
    bool ends = switch_is_takeover_entry(entry);
    bool essential = ends || entry->type != RAFTPB_ENTRY_NORMAL;
    if (e->own.suspended && !essential)
        return command;
    enum rc rc = ends ? check_takeover(e, entry->data, &why) : check_conf_change(e, entry, &why);
    if (rc == RC_OK && !ends)
        rc = entries_from_etcd(e->state, entry, &e->arena, &command, &why);
    if (rc == RC_OK)
        return ends ? entry->data : command;
    e->awaits_release = rc == RC_AGAIN && may_learn_release(e);
    if (e->awaits_release)
        return (struct slice){0};
    const char *sentence = arena_printf(&e->arena, "entry %" PRIu64 " %s", entry->index, why.text);
    if (!ends)
        switch_suspend(e, sentence);
    if (essential) /* a member that does not know the voters must not vote */
        switch_fail(e, rc, ends ? sentence : e->suspension.text);
    return (struct slice){0};
}

static void load_next(struct switch_engine *e)
{
    struct raftpb_entry entry;
    arena_fini(&e->arena);
    if (etcd_wal_entry(e->opt.wal, state_applied(e->state) + 1, &e->arena, &entry) != RC_OK) {
        e->halted = true; /* the WAL has reported the reason */
        return;
    }
    /* A marker is an empty entry that does not begin a term (takeover.c). */
    e->entry_is_marker = entry.data.n == 0 && entry.term == consensus_applied_term(e->consensus);
    e->awaits_release = false;
    struct slice command = translate(e, &entry);
    if (e->awaits_release)
        return;
    e->entry = (struct wal_entry){entry.index, entry.term, WAL_COMMAND, command};
    if (e->entry.body.n == 0)
        e->entry.kind = WAL_BARRIER;
}

static void report_applied(struct switch_engine *e)
{
    uint64_t changes = state_members(e->state)->changes;
    struct raftpb_conf_state conf;
    if (changes != e->members_seen)
        entries_conf_state(e->state, &conf);
    interim_applied(e->raft, e->entry.index, changes != e->members_seen ? &conf : NULL);
    e->members_seen = changes;
    if (e->entry_is_marker && !e->own.suspended)
        takeover_begin_digest(e);
    if (e->entry.index == e->attempt.compared_at || e->entry.body.n == 0) /* for takeover_step */
        switch_wake(e);
}

void switch_apply(struct switch_engine *e)
{
    uint64_t until_ns = env_now_ns(e->env) + NS_PER_TURN;
    for (size_t n = 0; n < ENTRIES_PER_TURN && switch_can_apply(e); n++) {
        if (e->entry.index == 0)
            load_next(e);
        if (e->halted || e->awaits_release || !consensus_apply_delegated(e->consensus, &e->entry))
            return;
        if (state_level(e->state) > LEVEL_BASE)
            ending_learn(e, e->entry.index, e->entry.term);
        else if (e->raft)
            report_applied(e);
        e->entry.index = 0;
        if (env_now_ns(e->env) >= until_ns)
            return;
    }
}
