/* follower - accepts the leader's entries, heartbeats and snapshots.
 *
 * Acknowledgments are not queued. Each is computed from what is durable when it is sent, so none
 * can refer to an entry that has been replaced meanwhile. */
#include "switch/raft/inner.h"

#include <inttypes.h>
#include <stdio.h>

static void stop_at(struct interim *r, uint64_t index, const char *problem)
{
    char sentence[ERR_TEXT_MAX];
    snprintf(sentence, sizeof(sentence),
             "committed entry %" PRIu64 " of the leader %" PRIx64 " %s this member's WAL, so the "
             "data directory was damaged or replaced; remove this member from the cluster, and add "
             "it again as etcd with an empty data directory",
             index, r->leader, problem);
    r->stopped = true;
    r->opt.on_fatal(r->opt.arg, sentence);
}

/* Return true if the log has the leader's entry, or has dropped it after a snapshot. */
static bool has_entry(struct interim *r, uint64_t index, uint64_t term)
{
    uint64_t own = etcd_wal_term(r->wal, index);
    if (index > r->hard.commit)
        return own != 0 && own == term;
    if (own != 0 && term != 0 && own != term)
        stop_at(r, index, "differs from the entry in");
    return true;
}

static void matched(struct interim *r, uint64_t index, uint64_t leader_commit)
{
    interim_commit(r, min_u64(leader_commit, index));
    r->following.matched = max_u64(r->following.matched, max_u64(index, r->hard.commit));
    r->following.answer_due = true;
}

static bool entries_are_in_order(const struct raftpb_message *m)
{
    uint64_t term = max_u64(m->log_term, 1);
    for (size_t i = 0; i < m->entry_n; i++) {
        if (m->entries[i].index != m->index + 1 + i || m->entries[i].term < term)
            return false;
        term = m->entries[i].term;
    }
    return term <= m->term;
}

static void on_append(struct interim *r, const struct raftpb_message *m)
{
    if (!entries_are_in_order(m) || etcd_wal_pending_bytes(r->wal) >= INTERIM_UNSYNCED_BYTES_MAX)
        return;
    if (!has_entry(r, m->index, m->log_term)) {
        uint64_t hint = interim_skip_later_terms(r, m->index, m->log_term);
        interim_send(r, m->from,
                     (struct raftpb_message){.type = RAFTPB_APP_RESP,
                                             .index = m->index,
                                             .reject = true,
                                             .reject_hint = hint,
                                             .log_term = etcd_wal_term(r->wal, hint)});
        return;
    }
    for (size_t i = 0; i < m->entry_n && !r->stopped; i++) {
        const struct raftpb_entry *e = &m->entries[i];
        if (has_entry(r, e->index, e->term))
            continue;
        if (e->index <= r->following.matched || e->term < etcd_wal_term(r->wal, e->index - 1))
            return; /* no leader contradicts its own log */
        etcd_wal_append(r->wal, e);
        interim_note_entry(r, e);
    }
    if (!r->stopped)
        matched(r, m->index + m->entry_n, m->commit);
}

/* A heartbeat's commit index is at most what this member has acknowledged to the leader. */
static void on_heartbeat(struct interim *r, const struct raftpb_message *m)
{
    if (m->commit > etcd_wal_last_index(r->wal)) {
        stop_at(r, m->commit, "was acknowledged but is missing from");
        return;
    }
    interim_commit(r, m->commit);
    interim_send(r, m->from,
                 (struct raftpb_message){.type = RAFTPB_HEARTBEAT_RESP, .context = m->context});
}

static bool contains(const uint64_t *ids, size_t n, uint64_t id)
{
    for (size_t i = 0; i < n; i++)
        if (ids[i] == id)
            return true;
    return false;
}

static void on_snapshot(struct interim *r, const struct raftpb_snapshot *s)
{
    if (!s || s->term == 0 || s->term > r->hard.term || s->index > INT64_MAX)
        return;
    if (has_entry(r, s->index, s->term)) {
        matched(r, s->index, s->index);
    } else if (contains(s->conf.voters, s->conf.voter_n, r->id) ||
               contains(s->conf.learners, s->conf.learner_n, r->id)) {
        r->stopped = true;
        r->opt.on_snapshot(r->opt.arg, s);
    }
}

void interim_follower_receive(struct interim *r, const struct raftpb_message *m)
{
    if (r->leader && r->leader != m->from)
        return; /* a term has only one leader */
    if (!r->leader) {
        interim_set_role(r, FOLLOWER);
        r->leader = r->election.last_leader = m->from;
        struct interim_peer *p = interim_peer(r, m->from);
        if (p) { /* it has shown that it can lead */
            p->hand_over_at = 0;
            backoff_reset(&p->hand_over_delay);
        }
    }
    r->election.since = r->now;
    r->election.hurry = false;
    if (m->type == RAFTPB_APP)
        on_append(r, m);
    else if (m->type == RAFTPB_HEARTBEAT)
        on_heartbeat(r, m);
    else
        on_snapshot(r, m->snapshot);
}

void interim_follower_flush(struct interim *r)
{
    struct following *f = &r->following;
    if (!r->leader || !etcd_wal_vote_is_durable(r->wal))
        return;
    uint64_t index = min_u64(f->matched, etcd_wal_durable_index(r->wal));
    if (index > f->acknowledged || (f->answer_due && index == f->matched)) {
        f->acknowledged = index;
        f->answer_due = false;
        interim_send(r, r->leader,
                     (struct raftpb_message){.type = RAFTPB_APP_RESP, .index = index});
    }
}
