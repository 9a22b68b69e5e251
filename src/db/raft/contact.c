#include "db/raft/contact.h"

#include "core/base/compare.h"
#include "db/raft/progress.h"

static uint64_t heartbeat_ns(const struct consensus *q)
{
    return (uint64_t)q->raft.heartbeat_timeout * NS_PER_MS;
}

struct raft_message contact_empty_response(const struct consensus *q, uint64_t peer)
{
    struct raft_message m = {
        .type = RAFT_APPEND_ENTRIES_RESULT, .server_id = peer, .server_address = NO_ADDRESS};
    m.append_entries_result = (struct raft_append_entries_result){
        .version = 1, .term = q->raft.current_term, .features = 1, .capacity = UINT16_MAX};
    return m;
}

bool contact_is_answer_due(struct consensus *q)
{
    uint64_t now = env_now_ns(q->env);
    if (now < q->next_answer_ns)
        return false;
    q->next_answer_ns = now + heartbeat_ns(q);
    return true;
}

/* Give followers a whole election timeout to respond, by moving election_timer_start back. libraft
 * throttles a follower that has not responded since that time, which may be only a millisecond ago
 * (rule R18 in docs/internals/architecture.md).
 *
 * Count back from the timer's due time, not from now. If this process was paused, it could not
 * receive responses during the pause. */
void contact_widen_window(struct consensus *q, uint64_t due_ns)
{
    uint64_t due_ms = due_ns / NS_PER_MS;
    if (consensus_is_leader(q))
        q->raft.election_timer_start =
            max_u64(q->elected_ms, due_ms - min_u64(due_ms, q->raft.election_timeout));
}

void contact_answer_if_slow(struct consensus *q, uint64_t leader)
{
    if (wal_writing_ns(q->wal) < heartbeat_ns(q) || !contact_is_answer_due(q))
        return;
    const struct raft_message m = contact_empty_response(q, leader);
    progress_queue(q, &m);
}
