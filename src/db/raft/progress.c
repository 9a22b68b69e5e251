#include "db/raft/progress.h"

#include "core/base/frames.h"
#include "core/base/mem.h"
#include "core/base/wr.h"
#include "db/raft/relay.h"

#include <stdlib.h>

#define PLAIN_KEEP_BYTES (64u << 10) /* a larger send buffer is freed when it becomes empty */

static struct progress *find_progress(const struct consensus *q, uint64_t id)
{
    for (size_t i = 0; i < q->peer_n; i++)
        if (q->peers[i]->id == id)
            return q->peers[i];
    return NULL;
}

static void wake(struct progress *l)
{
    l->consensus->opt.wake(l->consensus->opt.arg, l->id);
}

bool progress_is_connected(const struct consensus *q, uint64_t id)
{
    const struct progress *l = find_progress(q, id);
    return l && l->up;
}

static bool is_empty(const struct progress *l)
{
    return l->append_n == 0 && l->plain_at == l->plain.n;
}

static void forget(struct progress *l)
{
    buf_fini(&l->plain);
    buf_fini(&l->votes);
    l->plain_at = l->append_n = 0;
    l->older = l->newer = (struct inflight){0};
    l->term = l->sent = l->sent_term = l->sent_index = l->sent_commit = 0;
    l->heartbeat_due = false;
}

/* Remove and free the replication state of a peer that is no longer connected. */
static void discard(struct progress *l)
{
    struct consensus *q = l->consensus;
    size_t at = 0;
    while (q->peers[at] != l)
        at++;
    q->peers[at] = q->peers[--q->peer_n];
    wal_read_fini(&l->log_read.read);
    forget(l);
    free(l->appends);
    free(l);
}

/* ---- Queuing messages ---- */

static void queue_append(struct progress *l, const struct raft_append_entries *a)
{
    size_t after = l->plain.n - l->plain_at;
    for (size_t i = 0; i < l->append_n; i++)
        after -= l->appends[i].after;
    struct append *last = l->append_n > 0 ? &l->appends[l->append_n - 1] : NULL;
    if (last && after == 0 && last->term == a->term && last->prev + last->n == a->prev_log_index) {
        last->n += a->n_entries;
        return;
    }
    if (l->append_n == l->append_cap) {
        l->append_cap = l->append_cap ? l->append_cap * 2 : 8;
        l->appends = mem_realloc(l->appends, l->append_cap * sizeof(*l->appends));
    }
    l->appends[l->append_n++] = (struct append){.term = a->term,
                                                .prev = a->prev_log_index,
                                                .prev_term = a->prev_log_term,
                                                .n = a->n_entries,
                                                .after = after};
}

/* Record the last entry that was sent to the peer. A new term resets the send window, because
 * entries sent in an earlier term will never be acknowledged. */
static void note_sent(struct progress *l, uint64_t term, uint64_t index, uint64_t index_term)
{
    if (l->term != term) {
        l->sent_commit = l->sent_index = 0;
        l->older = l->newer = (struct inflight){0};
    }
    l->term = term;
    l->sent = index;
    l->sent_term = index_term;
}

static bool is_vote(const struct raft_message *m)
{
    return m->type == RAFT_REQUEST_VOTE || m->type == RAFT_REQUEST_VOTE_RESULT;
}

/* Hold back vote messages until this member's term and vote are durable (rule R1 in
 * docs/internals/architecture.md). */
static void queue_plain(struct progress *l, const struct raft_message *m)
{
    const struct consensus *q = l->consensus;
    struct buf *queue = is_vote(m) && !wal_hard_is_durable(q->wal) ? &l->votes : &l->plain;
    size_t begun = frame_begin(queue);
    if (m->server_id != l->id) {
        buf_append_u8(queue, RELAY_MESSAGE);
        buf_append_u64(queue, q->opt.member_id);
        buf_append_u64(queue, m->server_id);
    }
    message_encode(m, queue);
    frame_end(queue, begun);
    wake(l);
}

void consensus_relay_votes(struct consensus *q, bool (*can_relay)(void *arg, uint64_t peer))
{
    q->can_relay = can_relay;
}

bool consensus_relays_votes(const struct consensus *q)
{
    return q->can_relay;
}

static void relay(struct consensus *q, const struct raft_message *m)
{
    for (size_t i = 0; i < q->peer_n; i++)
        if (q->peers[i]->up && q->can_relay(q->opt.arg, q->peers[i]->id))
            queue_plain(q->peers[i], m);
}

void progress_queue(struct consensus *q, const struct raft_message *m)
{
    struct progress *l = find_progress(q, m->server_id);
    const struct raft_append_entries *a = &m->append_entries;
    if (!l || !l->up) {
        if (m->type == RAFT_APPEND_ENTRIES)
            traffic_lost(&q->traffic, m->server_id, env_now_ns(q->env));
        if (is_vote(m) && q->can_relay)
            relay(q, m);
        return;
    }
    if (m->type == RAFT_APPEND_ENTRIES && a->n_entries > 0) {
        /* When a heartbeat is due, libraft resends all unacknowledged entries in place of the
         * heartbeat. If the same entries are still queued here, they may be waiting for room in the
         * send window. So request a separate heartbeat, which does not wait. */
        if (l->append_n > 0 && (a->prev_log_index <= l->appends[0].prev ||
                                a->prev_log_index <= l->appends[l->append_n - 1].prev))
            l->heartbeat_due = true;
        l->heartbeat_due = l->heartbeat_due || l->unanswered;
        queue_append(l, a);
        if (l->term != a->term)
            note_sent(l, a->term, a->prev_log_index, a->prev_log_term);
        wake(l);
        return;
    }
    /* This is a heartbeat, and the entries already queued may have to wait. Set a flag instead of
     * queuing the heartbeat behind them. */
    if (m->type == RAFT_APPEND_ENTRIES && l->append_n > 0) {
        l->heartbeat_due = true;
        wake(l);
        return;
    }
    if (m->type == RAFT_APPEND_ENTRIES) {
        /* Do not let a heartbeat move `sent` back to before the entries in flight. Those entries
         * are not resent. If their acknowledgement is lost, the peer repeats it only in response to
         * a heartbeat whose prev_log_index is the last of them. */
        if (l->term != a->term || a->prev_log_index >= l->sent_index)
            note_sent(l, a->term, a->prev_log_index, a->prev_log_term);
        l->sent_commit = a->leader_commit;
    }
    queue_plain(l, m);
}

void progress_send(struct consensus *q, uint64_t to, struct slice message)
{
    struct progress *l = find_progress(q, to);
    if (!l || !l->up)
        return;
    size_t begun = frame_begin(&l->plain);
    buf_append_slice(&l->plain, message);
    frame_end(&l->plain, begun);
    wake(l);
}

void progress_send_pair(struct consensus *q, uint64_t to, enum message_kind kind,
                        struct message_pair pair)
{
    struct buf message = {0};
    message_encode_pair(kind, pair, &message);
    progress_send(q, to, buf_slice(&message));
    buf_fini(&message);
}

/* ---- The send window ---- */

static void count_sent(struct progress *l, uint64_t last, size_t bytes)
{
    struct inflight *to = l->older.bytes == 0 ? &l->older : &l->newer;
    to->last = last;
    to->bytes += bytes;
}

void progress_confirmed(struct consensus *q, uint64_t from,
                        const struct raft_append_entries_result *r)
{
    struct progress *l = find_progress(q, from);
    if (!l)
        return;
    /* To find where a follower's log ends, libraft sends it all entries since the log was last
     * trimmed. If the follower turns out to need a snapshot, drop the entries still queued. It
     * would reject them all, and they would take bandwidth from the snapshot. */
    if (r->rejected > 0 && r->last_log_index < q->raft.trail.offset)
        l->append_n = 0;
    bool waits = l->append_n > 0;
    l->unanswered = false;
    if (r->rejected == 0)
        traffic_confirmed(&q->traffic, from, r->last_log_index, env_now_ns(q->env));
    if (r->rejected > 0) { /* the unacknowledged entries will be resent */
        l->older = l->newer = (struct inflight){0};
        l->sent_index = 0;
    } else if (r->last_log_index >= l->older.last) {
        l->older = r->last_log_index >= l->newer.last ? (struct inflight){0} : l->newer;
        l->newer = (struct inflight){0};
    }
    if (waits)
        wake(l);
}

/* ---- Reading entries ---- */

static void log_read_run(struct job *job)
{
    struct log_read *f = CONTAINER_OF(job, struct log_read, job);
    f->rc = wal_read(f->wal, f->first, PROGRESS_READ_BYTES, &f->read);
}

static void log_read_done(struct job *job)
{
    struct log_read *f = CONTAINER_OF(job, struct log_read, job);
    struct progress *l = CONTAINER_OF(f, struct progress, log_read);
    f->busy = false;
    if (l->up)
        wake(l);
    else
        discard(l);
}

static void begin_log_read(struct progress *l, uint64_t first)
{
    struct log_read *f = &l->log_read;
    wal_read_fini(&f->read);
    *f = (struct log_read){.job = {.run = log_read_run, .done = log_read_done},
                           .busy = true,
                           .wal = l->consensus->wal,
                           .first = first};
    worker_submit(l->consensus->env->workers, QUEUE_POOL, &f->job);
}

/* Find an entry in the entry cache, or in the result of the last WAL read. */
static bool get_entry(const struct progress *l, uint64_t index, struct wal_entry *out)
{
    const struct consensus *q = l->consensus;
    const struct log_read *f = &l->log_read;
    const struct cached_entry *e = entry_cache_at(&q->entry_cache, index);
    if (e) {
        *out = (struct wal_entry){index, e->term, e->kind, buf_slice(&e->body)};
        return true;
    }
    if (f->busy || f->rc != RC_OK || index < f->first || index - f->first >= f->read.n)
        return false;
    *out = f->read.entries[index - f->first];
    /* The entry may have been trimmed or overwritten since it was read. */
    return index >= wal_first_index(q->wal) && out->term == wal_term(q->wal, index);
}

/* ---- Emitting messages ---- */

static void put_append(struct progress *l, enum message_kind kind, const struct append *a,
                       uint64_t n, struct buf *out)
{
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES};
    m.append_entries = (struct raft_append_entries){
        .term = a->term, .prev_log_index = a->prev, .prev_log_term = a->prev_term};
    m.append_entries.leader_commit = raft_commit_index(&l->consensus->raft);
    m.append_entries.n_entries = (unsigned)n;
    size_t at = out->n;
    message_encode(&m, out);
    out->p[at] = (uint8_t)kind;
    l->sent_commit = m.append_entries.leader_commit;
}

/* Emit an AppendEntries message without entries, positioned after the last entry sent. */
static void put_empty(struct progress *l, enum message_kind kind, struct buf *out)
{
    const struct append at = {.term = l->term, .prev = l->sent, .prev_term = l->sent_term};
    size_t begun = frame_begin(out);
    put_append(l, kind, &at, 0, out);
    frame_end(out, begun);
}

static void drop_first(struct progress *l)
{
    l->append_n--;
    memmove(l->appends, l->appends + 1, l->append_n * sizeof(*l->appends));
}

/* Emit as many of the queued entries in `a` as fit into one message. */
static void put_entries(struct progress *l, struct append *a, struct buf *out)
{
    struct wal_entry e;
    uint64_t n = 0;
    size_t bytes = 0;
    while (n < a->n && bytes < PROGRESS_APPEND_BYTES && get_entry(l, a->prev + 1 + n, &e)) {
        bytes += MESSAGE_ENTRY_BYTES + e.body.n;
        n++;
    }
    size_t begun = frame_begin(out);
    put_append(l, MESSAGE_APPEND, a, n, out);
    for (uint64_t i = 0; i < n && get_entry(l, a->prev + 1, &e); i++) {
        message_put_entry(out, &e);
        a->prev = e.index;
        a->prev_term = e.term;
    }
    frame_end(out, begun);
    a->n -= n;
    note_sent(l, a->term, a->prev, a->prev_term);
    l->sent_index = a->prev;
    count_sent(l, a->prev, bytes);
    traffic_sent(&l->consensus->traffic, l->id, a->prev, out->n - begun,
                 env_now_ns(l->consensus->env));
}

/* Remove from `a` the entries that were already sent. At each heartbeat, libraft resends all
 * unacknowledged entries. That is unnecessary, because the stream does not lose messages. */
static void skip_sent(const struct progress *l, struct append *a)
{
    const struct wal *wal = l->consensus->wal;
    if (l->term != a->term || l->sent_index <= a->prev)
        return;
    uint64_t n = l->sent_index - a->prev < a->n ? l->sent_index - a->prev : a->n;
    /* Look in the cache first: an entry that was trimmed from the WAL may still be cached. */
    const struct cached_entry *last = entry_cache_at(&l->consensus->entry_cache, a->prev + n);
    if (!last && a->prev + n < wal_first_index(wal))
        return; /* the term of that entry is no longer known */
    a->n -= n;
    a->prev += n;
    a->prev_term = last ? last->term : wal_term(wal, a->prev);
}

/* Process the first queued AppendEntries message. Returns false if it must wait for the send window
 * or for a WAL read. */
static bool emit_append(struct progress *l, struct buf *out)
{
    struct append *a = &l->appends[0];
    struct consensus *q = l->consensus;
    struct wal_entry e;
    if (!consensus_is_leader(q) || consensus_term(q) != a->term) {
        drop_first(l);
        return true;
    }
    skip_sent(l, a);
    if (a->n == 0) {
        drop_first(l);
        put_empty(l, MESSAGE_APPEND, out); /* all entries were already sent; send a heartbeat */
        return true;
    }
    bool full = l->unanswered || l->older.bytes + l->newer.bytes >= PROGRESS_WINDOW_BYTES;
    if (!full && get_entry(l, a->prev + 1, &e)) {
        put_entries(l, a, out);
        if (a->n == 0)
            drop_first(l);
        return true;
    }
    if (!full && !l->log_read.busy && l->log_read.first == a->prev + 1 && l->log_read.rc != RC_OK) {
        l->log_read.first = 0;
        drop_first(l); /* the entries were trimmed; the follower will report what it lacks */
        return true;
    }
    if (!full && !l->log_read.busy)
        begin_log_read(l, a->prev + 1);
    if (l->heartbeat_due && l->term == a->term)
        put_empty(l, MESSAGE_APPEND, out);
    l->heartbeat_due = false;
    return false;
}

/* Move all other queued messages ahead of the queued entries, so that they are not delayed when the
 * entries must wait. Returns true if there are such messages. */
static bool send_plain_first(struct progress *l)
{
    for (size_t i = 0; i < l->append_n; i++)
        l->appends[i].after = 0;
    l->appends[0].after = l->plain.n - l->plain_at;
    return l->appends[0].after > 0;
}

static bool emit_batch(struct progress *l, struct buf *out)
{
    if (!emit_append(l, out))
        return send_plain_first(l);
    /* Send other messages between batches of entries, except to the target of a leadership
     * transfer: it would ignore a TimeoutNow message that arrived before the last entry. */
    if (l->append_n > 0 && consensus_transferee(l->consensus) != l->id)
        (void)send_plain_first(l);
    return true;
}

static bool emit_next(struct progress *l, struct buf *out, size_t max)
{
    size_t plain = l->append_n > 0 ? l->appends[0].after : l->plain.n - l->plain_at;
    size_t n = plain < max ? plain : max;
    if (plain == 0)
        return l->append_n > 0 && emit_batch(l, out);
    buf_append(out, l->plain.p + l->plain_at, n);
    l->plain_at += n;
    if (l->append_n > 0)
        l->appends[0].after -= n;
    if (l->plain_at == l->plain.n) {
        buf_clear(&l->plain);
        l->plain_at = 0;
        if (l->plain.cap > PLAIN_KEEP_BYTES)
            buf_fini(&l->plain);
    }
    return true;
}

void consensus_emit(struct consensus *q, uint64_t to, struct buf *out, size_t max)
{
    struct progress *l = find_progress(q, to);
    size_t end = out->n + max;
    /* A new leader is `muted` until its term is durable, and sends nothing meanwhile (rule R1 in
     * docs/internals/architecture.md). */
    if (!l || !l->up || q->failed || q->muted)
        return;
    while (out->n < end && emit_next(l, out, end - out->n))
        continue;
    /* Send a new commit index at once. Otherwise the follower would learn it only from the next
     * entries or heartbeat. */
    if (is_empty(l) && consensus_is_leader(q) && l->term == consensus_term(q) && l->sent > 0 &&
        l->sent_commit < raft_commit_index(&q->raft))
        put_empty(l, MESSAGE_COMMITTED, out);
}

bool consensus_has_output(const struct consensus *q, uint64_t to)
{
    const struct progress *l = find_progress(q, to);
    return l && l->up && !q->failed && !is_empty(l) && !q->muted;
}

/* ---- Connections ---- */

static struct progress *add_progress(struct consensus *q, uint64_t id)
{
    struct progress *l = mem_zalloc(sizeof(*l));
    if (q->peer_n == q->peer_cap) {
        q->peer_cap = q->peer_cap ? q->peer_cap * 2 : 8;
        q->peers = mem_realloc(q->peers, q->peer_cap * sizeof(struct progress *));
    }
    *l = (struct progress){.consensus = q, .id = id};
    q->peers[q->peer_n++] = l;
    return l;
}

void progress_connected(struct consensus *q, uint64_t to, bool up)
{
    struct progress *l = find_progress(q, to);
    if (!l && !up)
        return;
    if (!l)
        l = add_progress(q, to);
    forget(l);
    l->up = up;
    l->unanswered = up && consensus_is_leader(q);
    if (!up && !l->log_read.busy) /* if a read is running, log_read_done discards l */
        discard(l);
}

bool consensus_is_connected(const struct consensus *q, uint64_t to)
{
    if (q->delegate)
        return q->delegate->is_connected(q->delegate, to);
    return progress_is_connected(q, to);
}

uint64_t consensus_connected_leader(const struct consensus *q)
{
    uint64_t leader = consensus_leader(q);
    return leader == q->opt.member_id || consensus_is_connected(q, leader) ? leader : 0;
}

void progress_release_votes(struct consensus *q)
{
    q->muted = false;
    for (size_t i = 0; i < q->peer_n; i++) {
        struct progress *l = q->peers[i];
        if (l->votes.n == 0)
            continue;
        buf_append_slice(&l->plain, buf_slice(&l->votes));
        buf_fini(&l->votes);
    }
}

void progress_wake_all(struct consensus *q)
{
    for (size_t i = 0; i < q->peer_n; i++)
        if (q->peers[i]->up)
            wake(q->peers[i]);
}

void progress_free_all(struct consensus *q)
{
    for (size_t i = 0; i < q->peer_n; i++)
        q->peers[i]->up = false;
    while (q->peer_n > 0)
        if (q->peers[0]->log_read.busy)
            worker_drain(q->env->workers, QUEUE_POOL);
        else
            discard(q->peers[0]);
    free(q->peers);
}
