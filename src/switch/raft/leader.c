/* leader - replicates the log, and commits what a quorum has stored.
 *
 * Entries are sent without waiting for earlier acknowledgments. After a rejection or a silence, a
 * probe finds out where to continue. A probe is an append message without entries. */
#include "switch/raft/inner.h"

#include "core/base/wr.h"

#define STALLED_DISK_ELECTIONS 5u /* a leader steps down if it cannot write for this long */

void interim_leader_begin(struct interim *r)
{
    interim_set_role(r, LEADER);
    r->election.since = r->now;
    r->election.last_leader = r->id;
    uint64_t index = interim_leader_append(r, RAFTPB_ENTRY_NORMAL, (struct slice){0});
    r->leading.term_start = r->leading.recent_index = index;
    for (size_t i = 0; i < r->peer_n; i++)
        r->peers[i].progress =
            (struct progress){.next = index, .heard_at = r->now, .advanced_at = r->now};
}

uint64_t interim_leader_append(struct interim *r, enum raftpb_entry_type type, struct slice data)
{
    struct raftpb_entry e = {r->hard.term, etcd_wal_last_index(r->wal) + 1, type, data};
    etcd_wal_append(r->wal, &e);
    interim_note_entry(r, &e);
    return e.index;
}

void interim_leader_heartbeat(struct interim *r, const struct interim_peer *p)
{
    uint8_t round[sizeof(uint64_t)];
    store_u64(round, r->leading.read_round);
    /* The receiver commits this index without comparing its log. */
    uint64_t commit = min_u64(r->hard.commit, p->progress.match);
    interim_send(r, p->id,
                 (struct raftpb_message){.type = RAFTPB_HEARTBEAT,
                                         .commit = commit,
                                         .context = {round, sizeof(round)}});
}

/* Return the first index that can be sent, which requires the term of the entry before it. */
static uint64_t first_sendable(const struct interim *r)
{
    uint64_t first = etcd_wal_first_index(r->wal);
    return first + (first > 1 && etcd_wal_term(r->wal, first - 1) == 0);
}

static void send_append(struct interim *r, struct interim_peer *p,
                        const struct raftpb_entry *entries, size_t n)
{
    struct progress *g = &p->progress;
    interim_send(r, p->id,
                 (struct raftpb_message){.type = RAFTPB_APP,
                                         .index = g->next - 1,
                                         .log_term = etcd_wal_term(r->wal, g->next - 1),
                                         .entries = entries,
                                         .entry_n = n,
                                         .commit = r->hard.commit});
    g->next += n;
    g->sent_commit = min_u64(r->hard.commit, g->next - 1);
}

void interim_leader_probe(struct interim *r, struct interim_peer *p)
{
    p->progress.next = max_u64(p->progress.next, first_sendable(r));
    p->progress.advanced_at = r->now;
    send_append(r, p, NULL, 0);
}

static void on_rejection(struct interim *r, struct interim_peer *p, const struct raftpb_message *m)
{
    struct progress *g = &p->progress;
    if (m->index <= g->match || m->index >= g->next || (g->probing && m->index != g->next - 1))
        return; /* the answer to an outdated message */
    uint64_t hint = min_u64(m->reject_hint, m->index - 1);
    if (m->log_term) /* etcd 3.4 sends no term */
        hint = interim_skip_later_terms(r, hint, m->log_term);
    g->next = max_u64(hint, g->match) + 1;
    g->probing = true;
    g->flight_n = g->flight_bytes = 0;
    if (m->index >= first_sendable(r)) {
        interim_leader_probe(r, p);
    } else if (!g->too_far_behind) {
        g->too_far_behind = true;
        log_warn(
            r->opt.env->log, "switch.member_behind", "member", HEX64(p->id), "what",
            STR("the member needs a snapshot, which moat cannot send before the takeover; put "
                "etcd back on the leader until the member has caught up, or remove the member"));
    }
}

static void on_acknowledgment(struct interim *r, struct progress *g, uint64_t index)
{
    if (index > g->match) {
        g->match = index;
        g->advanced_at = r->now;
    }
    if (index + 1 >= g->next) {
        g->next = index + 1;
        g->probing = false;
    }
    size_t done = 0;
    while (done < g->flight_n && g->flights[done].last_index <= index)
        g->flight_bytes -= g->flights[done++].bytes;
    g->flight_n -= done;
    memmove(g->flights, g->flights + done, g->flight_n * sizeof(g->flights[0]));
}

static uint64_t match(const struct interim_peer *p)
{
    return p->progress.match;
}

/* Raft thesis 3.6.2: only an entry of the current term is committed by counting its copies. */
static void advance_commit(struct interim *r)
{
    uint64_t index = interim_quorum(r, match);
    if (index >= r->leading.term_start)
        interim_commit(r, index);
}

void interim_leader_response(struct interim *r, struct interim_peer *p,
                             const struct raftpb_message *m)
{
    struct progress *g = &p->progress;
    uint64_t last = etcd_wal_last_index(r->wal);
    g->heard_at = r->now;
    if (m->type == RAFTPB_HEARTBEAT_RESP) {
        uint64_t round = m->context.n == sizeof(round) ? load_u64(m->context.p) : 0;
        if (round <= r->leading.read_round)
            g->read_round = max_u64(g->read_round, round);
        if (g->match < last && r->now - g->advanced_at > 1)
            interim_leader_probe(r, p);
    } else if (m->reject) {
        on_rejection(r, p, m);
    } else if (m->index <= last) {
        on_acknowledgment(r, g, m->index);
        advance_commit(r);
    }
    interim_transfer_consider(r, p);
}

static uint64_t heard_at(const struct interim_peer *p)
{
    return p->progress.heard_at;
}

void interim_leader_tick(struct interim *r)
{
    r->election.since = r->now;
    r->leading.recent_index = etcd_wal_last_index(r->wal);
    if (r->now >= r->leading.transfer_until)
        r->leading.transferee = 0;
    struct progress *own = &interim_peer(r, r->id)->progress;
    own->heard_at = r->now;
    if (own->match == r->leading.recent_index)
        own->advanced_at = r->now;
    bool stalled = r->now - own->advanced_at > STALLED_DISK_ELECTIONS * r->election_ticks;
    /* etcd notices the loss of its quorum after one to two election timeouts. */
    bool isolated = r->now - interim_quorum(r, heard_at) > r->election_ticks * 3 / 2;
    if (isolated || (stalled && r->peer_n > 1)) {
        interim_set_role(r, FOLLOWER);
        return;
    }
    for (size_t i = 0; i < r->peer_n; i++)
        interim_leader_heartbeat(r, &r->peers[i]);
}

static void send_batch(struct interim *r, struct interim_peer *p, uint64_t last)
{
    struct progress *g = &p->progress;
    AUTO(arena_fini) struct arena arena = {0};
    size_t limit = (size_t)min_u64(last + 1 - g->next, BATCH_ENTRIES);
    struct raftpb_entry *entries = arena_alloc(&arena, limit * sizeof(*entries));
    size_t n = 0;
    size_t bytes = 0;
    for (; n < limit && bytes < BATCH_BYTES; n++) {
        if (etcd_wal_entry(r->wal, g->next + n, &arena, &entries[n]) != RC_OK) {
            r->stopped = true; /* the WAL has reported the error */
            return;
        }
        bytes += entries[n].data.n;
    }
    send_append(r, p, entries, n);
    g->flights[g->flight_n++] = (struct flight){g->next - 1, bytes};
    g->flight_bytes += bytes;
}

static void replicate(struct interim *r, struct interim_peer *p)
{
    struct progress *g = &p->progress;
    uint64_t last = etcd_wal_last_index(r->wal);
    if (g->probing || g->next < first_sendable(r))
        return;
    while (!r->stopped && g->next <= last && g->flight_n < INTERIM_FLIGHTS_MAX &&
           g->flight_bytes < INTERIM_FLIGHT_BYTES_MAX)
        send_batch(r, p, last);
    if (g->sent_commit < min_u64(r->hard.commit, g->next - 1))
        send_append(r, p, NULL, 0);
}

void interim_leader_flush(struct interim *r)
{
    on_acknowledgment(r, &interim_peer(r, r->id)->progress, etcd_wal_durable_index(r->wal));
    advance_commit(r);
    for (size_t i = 0; i < r->peer_n; i++)
        if (r->peers[i].id != r->id)
            replicate(r, &r->peers[i]);
}
