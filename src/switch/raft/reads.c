/* reads - finds the index at which a read is linearizable (Raft thesis 6.4).
 *
 * Before 3.7, an etcd leader copies a request's context into its heartbeats. If a context is used
 * twice, an old heartbeat response confirms newer reads. Each attempt therefore has its own
 * context. As the leader, this member numbers its heartbeats itself, and only echoes its peers'
 * contexts. */
#include "switch/raft/inner.h"

#include "core/base/wr.h"

/* Like etcd's request IDs, a context begins with the low 16 bits of the member ID. The rest counts
 * from a random number, so that it differs from the contexts before a restart. */
void interim_reads_init(struct interim *r)
{
    r->reads.first_context = r->id << 48 | rng_u64(r->opt.env->rng) >> 17;
}

void interim_read(struct interim *r, uint64_t number)
{
    r->reads.wanted = max_u64(r->reads.wanted, number);
    r->reads.due = true;
}

static void on_request(struct interim *r, uint64_t from, uint64_t context)
{
    if (r->role == LEADER && !r->end_index && r->leading.read_n < INTERIM_READS_MAX)
        r->queued_reads[r->leading.read_n++] =
            (struct queued_read){from, context, r->leading.read_round + 1};
}

static void on_answer(struct interim *r, uint64_t context, uint64_t index)
{
    uint64_t attempt = context - r->reads.first_context;
    if (attempt < r->reads.settled || attempt >= r->reads.attempts)
        return;
    r->reads.settled = attempt + 1;
    r->reads.answered = r->reads.numbers[attempt % INTERIM_READS_MAX];
    r->opt.on_read(r->opt.arg, r->reads.answered, index);
}

void interim_reads_receive(struct interim *r, const struct raftpb_message *m)
{
    if (m->entry_n != 1 || m->entries[0].data.n != sizeof(uint64_t))
        return;
    uint64_t context = load_u64_big(m->entries[0].data.p);
    if (m->type == RAFTPB_READ_INDEX)
        on_request(r, m->from, context);
    else
        on_answer(r, context, m->index);
}

static bool attempts_are_full(const struct interim *r)
{
    return r->reads.attempts - r->reads.settled == INTERIM_READS_MAX;
}

void interim_reads_tick(struct interim *r)
{
    if (attempts_are_full(r))
        r->reads.settled++; /* all attempts may have been lost, so allow another */
}

static void send_context(struct interim *r, uint64_t to, enum raftpb_message_type type,
                         uint64_t context, uint64_t index)
{
    uint8_t bytes[sizeof(context)];
    store_u64_big(bytes, context);
    struct raftpb_entry e = {.data = {bytes, sizeof(bytes)}};
    interim_send(
        r, to, (struct raftpb_message){.type = type, .index = index, .entries = &e, .entry_n = 1});
}

static void ask(struct interim *r)
{
    uint64_t context = r->reads.first_context + r->reads.attempts;
    r->reads.numbers[r->reads.attempts++ % INTERIM_READS_MAX] = r->reads.wanted;
    r->reads.due = false;
    if (r->role == LEADER)
        on_request(r, r->id, context);
    else
        send_context(r, r->leader, RAFTPB_READ_INDEX, context, 0);
}

static uint64_t read_round(const struct interim_peer *p)
{
    return p->progress.read_round;
}

static void confirm(struct interim *r)
{
    struct leading *l = &r->leading;
    if (r->queued_reads[l->read_n - 1].round > l->read_round) {
        interim_peer(r, r->id)->progress.read_round = ++l->read_round;
        for (size_t i = 0; i < r->peer_n; i++)
            if (r->peers[i].voter)
                interim_leader_heartbeat(r, &r->peers[i]);
    }
    if (r->hard.commit < l->term_start)
        return; /* a former leader may have committed more than this one knows */
    uint64_t confirmed = interim_quorum(r, read_round);
    size_t done = 0;
    for (; done < l->read_n && r->queued_reads[done].round <= confirmed; done++) {
        const struct queued_read *q = &r->queued_reads[done];
        if (q->from == r->id)
            on_answer(r, q->context, r->hard.commit);
        else
            send_context(r, q->from, RAFTPB_READ_INDEX_RESP, q->context, r->hard.commit);
    }
    l->read_n -= done;
    memmove(r->queued_reads, r->queued_reads + done, l->read_n * sizeof(r->queued_reads[0]));
}

void interim_reads_flush(struct interim *r)
{
    if (r->reads.due && r->leader && !attempts_are_full(r))
        ask(r);
    if (r->leading.read_n > 0 && !r->end_index)
        confirm(r);
}
