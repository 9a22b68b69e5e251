#include "db/raft/reads.h"

#include "core/base/mem.h"
#include "db/raft/progress.h"

#include <stdlib.h>

#define ASK_AGAIN_MS 500u

/* Return the highest index whose write may have been acknowledged to a client. Normally that is the
 * commit index, because another member, even a learner, may have applied the entry already.
 *
 * In a single-member cluster, a write is acknowledged only after this member has applied it. So
 * return the applied index, once the entries of earlier leaders are applied. Reads then need not
 * wait for an entry that is still being applied. */
static uint64_t acknowledged(const struct consensus *q)
{
    const struct raft *r = &q->raft;
    bool alone = driver_sole_voter(q) && r->configuration.n == 1 &&
                 r->configuration_uncommitted_index == 0 &&
                 r->configuration_committed_index <= q->applied && q->applied >= q->leader_since;
    return alone ? q->applied : raft_commit_index(&q->raft);
}

static void step_rounds(struct consensus *q)
{
    uint64_t leader = consensus_connected_leader(q);
    if (leader == 0) {
        read_index_restart(&q->reads);
        return;
    }
    if (leader != q->opt.member_id || q->delegate) {
        read_index_follow(&q->reads, leader, q->applied);
        return;
    }
    /* A new leader does not know the commit index until the first entry of its own term is
     * committed (Raft thesis, 6.4). */
    if (raft_commit_index(&q->raft) < q->leader_since)
        return;
    uint64_t ids[READ_INDEX_VOTERS_MAX];
    struct read_voters voters = {ids, driver_voters(q, ids)};
    read_index_step(&q->reads, raft_current_term(&q->raft), acknowledged(q), q->applied, voters);
}

void reads_step(struct consensus *q)
{
    step_rounds(q);
    if (read_index_is_delaying(&q->reads) && !timer_active(&q->overlap))
        env_after(q->env, &q->overlap, READS_OVERLAP_MS * (uint64_t)NS_PER_MS);
}

static void overlap(struct timer *t)
{
    struct consensus *q = CONTAINER_OF(t, struct consensus, overlap);
    if (q->failed || !read_index_is_delaying(&q->reads))
        return;
    read_index_overlap(&q->reads);
    reads_step(q);
}

void reads_connection_changed(struct consensus *q)
{
    read_index_restart(&q->reads);
    if (q->phase != CONSENSUS_LOADING && !q->failed)
        reads_step(q);
}

void consensus_read(struct consensus *q, struct read_waiter *w)
{
    read_index_add(&q->reads, w);
    reads_step(q);
}

void consensus_read_cancel(struct read_waiter *w)
{
    list_remove(&w->link); /* works for any of the lists in struct read_index */
}

/* Send a ReadIndex request (from a follower) or a request to confirm leadership (from the leader).
 * Start the timer that repeats the request until it is answered. */
static void send_read_request(struct consensus *q, uint64_t to, enum message_kind kind,
                              struct message_pair pair)
{
    if (q->delegate)
        q->delegate->read(q->delegate, pair.number);
    else
        progress_send_pair(q, to, kind, pair);
    timer_stop(q->env->timers, &q->overlap);
    if (!timer_active(&q->ask_again))
        env_after(q->env, &q->ask_again, ASK_AGAIN_MS * (uint64_t)NS_PER_MS);
}

static void ask_again(struct timer *t)
{
    read_index_repeat(&CONTAINER_OF(t, struct consensus, ask_again)->reads);
}

static void ask_voters(void *arg, uint64_t number, uint64_t term)
{
    struct consensus *q = arg;
    uint64_t ids[READ_INDEX_VOTERS_MAX];
    size_t n = driver_voters(q, ids);
    for (size_t i = 0; i < n; i++)
        if (ids[i] != q->opt.member_id)
            send_read_request(q, ids[i], MESSAGE_READ_HEARTBEAT,
                              (struct message_pair){number, term});
}

static void ask_leader(void *arg, uint64_t leader, uint64_t number)
{
    struct consensus *q = arg;
    send_read_request(q, leader, MESSAGE_READ_INDEX,
                      (struct message_pair){number, raft_current_term(&q->raft)});
}

void reads_init(struct consensus *q)
{
    /* Start numbering requests at random, so that responses to requests from before a restart do
     * not match. */
    uint64_t number = rng_u64(q->env->rng) >> 1;
    read_index_init(&q->reads, q->opt.member_id, number, q, ask_voters);
    q->reads.ask_leader = ask_leader;
    q->ask_again.fire = ask_again;
    q->overlap.fire = overlap;
}

void reads_fini(struct consensus *q)
{
    timer_stop(q->env->timers, &q->ask_again);
    timer_stop(q->env->timers, &q->overlap);
    read_index_fail(&q->reads);
}

/* A ReadIndex request from a follower, which the leader handles like one of its own reads. */
struct remote_read {
    struct read_waiter waiter;
    struct consensus *consensus;
    uint64_t from;
    uint64_t number;
};

static void remote_read_ready(struct read_waiter *w, enum rc rc)
{
    struct remote_read *r = CONTAINER_OF(w, struct remote_read, waiter);
    if (rc == RC_OK)
        progress_send_pair(r->consensus, r->from, MESSAGE_READ_INDEX_RESP,
                           (struct message_pair){r->number, w->index});
    free(r);
}

/* Return true if a follower's request needs no round. The request shows that the follower was still
 * in `term` after its reads had arrived. If this leader is in that term too, and the two members
 * are a quorum, then no later leader had been elected when the reads arrived. */
static bool confirms_leadership(const struct consensus *q, uint64_t follower, uint64_t term)
{
    uint64_t ids[READ_INDEX_VOTERS_MAX];
    if (!consensus_is_leader(q) || term != raft_current_term(&q->raft) ||
        raft_commit_index(&q->raft) < q->leader_since)
        return false;
    size_t n = driver_voters(q, ids);
    size_t confirmed = 0;
    for (size_t i = 0; i < n; i++)
        confirmed += ids[i] == q->opt.member_id || ids[i] == follower;
    return confirmed > n / 2;
}

static void receive_request(struct consensus *q, uint64_t from, struct message_pair request)
{
    if (confirms_leadership(q, from, request.value)) {
        progress_send_pair(q, from, MESSAGE_READ_INDEX_RESP,
                           (struct message_pair){request.number, acknowledged(q)});
        return;
    }
    struct remote_read *r = mem_zalloc(sizeof(*r));
    *r = (struct remote_read){.waiter = {.ready = remote_read_ready, .elsewhere = true},
                              .consensus = q,
                              .from = from,
                              .number = request.number};
    consensus_read(q, &r->waiter);
}

void reads_receive(struct consensus *q, uint64_t from, enum message_kind kind,
                   struct message_pair pair)
{
    if (kind == MESSAGE_READ_HEARTBEAT && pair.value == raft_current_term(&q->raft))
        progress_send_pair(q, from, MESSAGE_READ_HEARTBEAT_RESP, pair);
    if (kind == MESSAGE_READ_HEARTBEAT_RESP)
        read_index_answer(&q->reads, from, pair.number, pair.value);
    if (kind == MESSAGE_READ_INDEX_RESP)
        read_index_leader_answer(&q->reads, from, pair.number, pair.value);
    if (kind == MESSAGE_READ_INDEX)
        receive_request(q, from, pair);
}
