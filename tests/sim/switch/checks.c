/* The invariants of logs, terms and the takeover. */
#include "db/state/entry.h"
#include "sim/switch/sim.h"

#include <inttypes.h>

static void check_all_locked(const struct host *h, const struct state *state)
{
    EACH_HOST (o, h->sim)
        if (!o->locked && members_find(state_members(state), o->id))
            host_fail(h, "has the takeover entry, but member %" PRIu64 " is not locked", o->id);
}

/* The checker requires that all members apply the same entries with the model's results, and that
 * no request is applied twice. An acknowledged write that was lost would break the first rule. */
void check_applied(struct member_observer *o, struct state *state, const struct wal_entry *e,
                   struct member_proposal *p, const struct state_reply *reply, uint64_t took_ns)
{
    struct host *h = CONTAINER_OF(o, struct host, observer);
    struct sim *s = h->sim;
    struct slice body = e->kind == WAL_COMMAND ? e->body : (struct slice){0};
    (void)took_ns;
    if (h->differs || host_is_suspended(h))
        return;
    bool first = e->index > s->checker.applied;
    if (first) {
        if (e->term < s->applied_term)
            host_fail(h, "applies entry %" PRIu64 ", whose term decreases", e->index);
        s->applied_term = e->term;
    }
    const char *wrong =
        checker_entry(&s->checker, e->index, body, reply, bit_flip_intact_hash(&h->flip, state));
    if (wrong)
        host_fail(h, "applies entry %" PRIu64 ": %s", e->index, wrong);
    /* etcd does not store which entry has granted a lease. */
    for (size_t i = 0; first && !host_uses_libraft(h) && i < ARRAY_LEN(s->checker.model.leases);
         i++)
        s->checker.model.leases[i].granted = 0;
    if (entry_raises_to(body) != 0) {
        host_say(h, "applies the takeover entry %" PRIu64, e->index);
        check_all_locked(h, state);
        operator_note_takeover(h);
        operator_note_step(s);
    }
    clients_note_applied(p, e->index);
}

void check_start(struct host *h)
{
    uint64_t index = state_applied(h->node.state);
    h->term = h->durable_term;
    h->checked_index = 0;
    if (index == 0 || h->differs || host_is_suspended(h))
        return;
    const char *wrong =
        checker_state(&h->sim->checker, index, bit_flip_intact_hash(&h->flip, h->node.state));
    if (wrong)
        host_fail(h, "starts at entry %" PRIu64 ": %s", index, wrong);
}

static void check_leader(struct host *h)
{
    struct sim *s = h->sim;
    if (h->term >= TERMS_MAX || (s->leaders[h->term] && s->leaders[h->term] != h->id)) {
        host_fail(h, "is the second leader of term %" PRIu64, h->term);
        return;
    }
    if (!s->leaders[h->term]) {
        host_say(h, "leads in term %" PRIu64, h->term);
        if (s->out->elections++ == 0)
            operator_note_first_leader(h);
    }
    s->leaders[h->term] = h->id;
    if (host_uses_libraft(h))
        s->first_moat_term = min_u64(s->first_moat_term, h->term);
    else
        s->last_etcd_term = max_u64(s->last_etcd_term, h->term);
    if (s->first_moat_term <= s->last_etcd_term)
        host_fail(h, "leads, and the term has not increased with the takeover");
}

/* Every entry is first in the log of its term's leader. */
static void check_own_entries(struct host *h)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct raftpb_entry e;
    uint64_t last = etcd_wal_last_index(h->wal);
    for (uint64_t i = last; i > h->checked_index && etcd_wal_term(h->wal, i) == h->term; i--) {
        if (etcd_wal_entry(h->wal, i, &arena, &e) != RC_OK || e.type != RAFTPB_ENTRY_NORMAL ||
            entry_raises_to(e.data) == 0)
            continue;
        host_say(h, "appends the takeover entry %" PRIu64, i);
        check_all_locked(h, h->node.state);
        operator_note_step(h->sim);
    }
    h->checked_index = last;
}

void check_turn(struct host *h)
{
    uint64_t term = consensus_term(h->node.consensus);
    if (h->process.state == LIFE_REPAIRING) /* it takes no part in Raft */
        return;
    if (term < h->term)
        host_fail(h, "goes back from term %" PRIu64 " to %" PRIu64, h->term, term);
    if (term != h->term)
        h->checked_index = 0;
    h->term = term;
    if (!host_uses_libraft(h) && etcd_wal_vote_is_durable(h->wal))
        h->durable_term = term;
    if (!consensus_is_leader(h->node.consensus))
        return;
    check_leader(h);
    if (!host_uses_libraft(h))
        check_own_entries(h);
}

static void check_links(const struct host *h)
{
    const struct roster *roster = &h->sim->checker.roster;
    EACH_HOST (a, h->sim)
        EACH_HOST (b, h->sim)
            if (a->to[b->id - 1].only_http && roster_has(roster, a->id) &&
                roster_has(roster, b->id))
                host_fail(h,
                          "locks etcd out, although moat's protocol has never worked from member "
                          "%" PRIu64 " to member %" PRIu64,
                          a->id, b->id);
}

void check_lock_out(const struct host *h)
{
    check_links(h);
    if (h->program != RUNS_MOAT || host_is_suspended(h))
        host_fail(h, "locks etcd out, although it must be able to go back");
    EACH_HOST (o, h->sim)
        if (o->blocks && roster_has(&h->sim->checker.roster, o->id))
            host_fail(h, "locks etcd out, although member %" PRIu64 " was never ready", o->id);
}
