/* cluster_durable - checks what a member does with entries and votes that it has not synced yet.
 *
 * - No member applies an entry before a quorum has synced it.
 * - A member applies changes of the membership, of authentication and of the feature level only
 *   after it has synced them itself.
 * - No database commit or trim is ahead of the member's durable WAL. A checkpoint of
 *   the index becomes valid with a database commit, so the same holds for checkpoints.
 * - No vote or acknowledgement leaves a member before it is durable. An acknowledgement that can
 *   commit an entry also needs a durable term.
 *
 * These checks trust the WAL's report of what is durable. Power failures test that report. */
#include "core/base/compare.h"
#include "core/base/rd.h"
#include "db/raft/driver.h"
#include "db/raft/message.h"
#include "db/raft/relay.h"
#include "sim/lib/cluster_inner.h"
#include "wire/raft_request.h"

#include <inttypes.h>

/* Unlike node.consensus, this also works while the member starts. */
static const struct wal *wal_of(const struct site *s)
{
    return member_consensus(s->node.member)->wal;
}

uint64_t durable_index(const struct site *s)
{
    return wal_durable_index(wal_of(s));
}

void durable_note(struct site *s)
{
    const struct wal *wal = wal_of(s);
    const struct consensus *q = member_consensus(s->node.member);
    struct site_durable *d = &s->durable;
    d->index = wal_durable_index(wal);
    if (q->raft.trail.snapshot.index > d->index || wal_first_index(wal) > d->index + 1) {
        cluster_fail(s->c, "member %zu trims its log beyond the durable entry %" PRIu64, s->at,
                     d->index);
        return;
    }
    if (state_flushed(member_state(s->node.member)) > d->index)
        cluster_fail(s->c, "member %zu commits its database beyond the durable entry %" PRIu64,
                     s->at, d->index);
    d->index_term = wal_term(wal, d->index);
    if (wal_hard_is_durable(wal))
        d->term = consensus_term(q);
}

/* ---- Applying ---- */

/* A voter that is gone, or has been removed, may have had the entry or may not be needed. */
static bool may_have_synced(struct cluster *c, uint64_t id, const struct wal_entry *e)
{
    struct site *s = site_of(c, id);
    if (!s || s->lost || (c->checker.roster.n > 0 && !roster_has(&c->checker.roster, id)))
        return true;
    if (s->node.member)
        durable_note(s);
    return s->durable.index >= e->index && s->durable.index_term >= e->term;
}

/* A new voter counts as soon as the leader has appended the configuration with it. */
static bool becomes_voter(const struct site *s)
{
    const struct roster_row *row = roster_lookup(&s->c->checker.roster, s->links.id);
    for (size_t i = 0; i < s->c->voter_n; i++)
        if (s->c->voters[i] == s->links.id)
            return false;
    return row && row->role != ROSTER_LEARNER;
}

static void check_quorum(struct site *s, const struct wal_entry *e)
{
    struct cluster *c = s->c;
    size_t synced = 0;
    for (size_t i = 0; i < c->voter_n; i++)
        synced += may_have_synced(c, c->voters[i], e);
    for (struct site *o = site_after(c, NULL); o; o = site_after(c, o))
        synced += becomes_voter(o) && may_have_synced(c, o->links.id, e);
    if (synced <= c->voter_n / 2)
        cluster_fail(c, "member %zu applies entry %" PRIu64 ", which %zu of %zu voters have synced",
                     s->at, e->index, synced, c->voter_n);
}

/* Return what the entry changes, if it must wait for the member's own disk. Otherwise NULL. */
static const char *guarded_change(const struct wal_entry *e)
{
    struct raft_request r;
    if (e->kind == WAL_CHANGE)
        return "the Raft configuration";
    if (e->kind != WAL_COMMAND || raft_request_parse(e->body, &r) != RC_OK)
        return NULL;
    if (r.field >= RAFT_REQUEST_MEMBER_ADD && r.field <= RAFT_REQUEST_MEMBER_PROMOTE)
        return "the membership";
    switch (r.field) {
    case RAFT_REQUEST_LEVEL_RAISE:
        return "the feature level";
    case RAFT_REQUEST_AUTH_ENABLE:
    case RAFT_REQUEST_AUTH_DISABLE:
    case RAFT_REQUEST_AUTH_USER_ADD:
    case RAFT_REQUEST_AUTH_USER_DELETE:
    case RAFT_REQUEST_AUTH_USER_CHANGE_PASSWORD:
    case RAFT_REQUEST_AUTH_USER_GRANT_ROLE:
    case RAFT_REQUEST_AUTH_USER_REVOKE_ROLE:
    case RAFT_REQUEST_AUTH_ROLE_ADD:
    case RAFT_REQUEST_AUTH_ROLE_DELETE:
    case RAFT_REQUEST_AUTH_ROLE_GRANT_PERMISSION:
    case RAFT_REQUEST_AUTH_ROLE_REVOKE_PERMISSION:
        return "authentication";
    default:
        return NULL;
    }
}

void durable_applied(struct site *s, const struct wal_entry *e, bool first)
{
    struct cluster *c = s->c;
    if (first && e->index > CLUSTER_FOUNDING_INDEX)
        check_quorum(s, e);
    if (e->index <= durable_index(s))
        return;
    const char *change = guarded_change(e);
    if (change)
        cluster_fail(c, "member %zu changes %s with entry %" PRIu64 ", which it has not synced",
                     s->at, change, e->index);
    c->out->applied_ahead++;
    if (!c->healing && rng_chance(&c->rng, c->odds.ahead_power_loss_ppm))
        sim_disk_die_at(s->disk, 0);
}

/* ---- Messages ---- */

/* A message of an older term has waited in the queue. The next start checks that term. */
static void check_term(struct site *s, uint64_t term, bool durable, const char *what)
{
    if (term == consensus_term(s->node.consensus) && !durable)
        cluster_fail(s->c, "member %zu sends %s before term %" PRIu64 " is durable", s->at, what,
                     term);
    s->durable.promised_term = max_u64(s->durable.promised_term, term);
}

static void check_vote(struct site *s, uint64_t term)
{
    check_term(s, term, wal_hard_is_durable(wal_of(s)), "a vote");
}

/* The entries that an older term's message acknowledges may have been replaced since. */
static void check_acknowledgement(struct site *s, const struct raft_append_entries_result *r)
{
    /* A vote may follow in a term that is already durable. */
    bool durable = wal_hard_is_durable(wal_of(s)) || r->term <= s->durable.term;
    if (r->last_log_index > consensus_committed(s->node.consensus))
        check_term(s, r->term, durable, "an acknowledgement");
    if (r->term == consensus_term(s->node.consensus) && r->last_log_index > durable_index(s))
        cluster_fail(s->c, "member %zu acknowledges entry %llu, which it has not synced", s->at,
                     r->last_log_index);
}

void durable_sent(struct site *s, struct slice message)
{
    struct raft_message m;
    struct rd r = {.in = message};
    if (rd_u8(&r) == RELAY_MESSAGE && rd_u64(&r) == s->links.id)
        message = slice_skip(r.in, sizeof(uint64_t));
    unsigned kind = message.n > 0 ? message.p[0] : 0;
    if (kind < MESSAGE_APPENDED || kind > MESSAGE_VOTED || message_decode(message, &m) != RC_OK)
        return;
    if (kind == MESSAGE_APPENDED && m.append_entries_result.rejected == 0)
        check_acknowledgement(s, &m.append_entries_result);
    if (kind == MESSAGE_VOTE && !m.request_vote.pre_vote)
        check_vote(s, m.request_vote.term);
    if (kind == MESSAGE_VOTED && !m.request_vote_result.pre_vote &&
        m.request_vote_result.vote_granted)
        check_vote(s, m.request_vote_result.term);
}
