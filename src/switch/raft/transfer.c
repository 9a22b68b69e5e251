/* transfer - passes the leadership on, either on request or because an etcd member can lead.
 *
 * Writes wait during a transfer. A hand-over to etcd is therefore given up early, and repeated with
 * growing delays. */
#include "switch/raft/inner.h"

#define RETURN_DELAY_MS 2000u
#define RETRY_FIRST_MS  10000u
#define RETRY_LAST_MS   600000u

static void begin(struct interim *r, uint64_t to, uint64_t ticks)
{
    r->leading.transferee = to;
    r->leading.transfer_until = r->now + ticks;
}

static bool should_hand_over(const struct interim *r, const struct interim_peer *p)
{
    /* Under load, a healthy follower may always lack the very last entries. */
    bool caught_up = p->progress.match >= r->leading.recent_index;
    return p->voter && caught_up && r->now >= p->hand_over_at && !r->end_index &&
           r->last_change <= r->applied && !r->opt.runs_moat(r->opt.arg, p->id);
}

void interim_transfer_consider(struct interim *r, struct interim_peer *p)
{
    if (!r->leading.transferee && should_hand_over(r, p)) {
        begin(r, p->id, r->election_ticks / 2 + 1);
        uint64_t delay_ms = backoff_next(&p->hand_over_delay, RETRY_FIRST_MS, RETRY_LAST_MS);
        p->hand_over_at = r->leading.transfer_until + delay_ms / r->opt.heartbeat_ms;
    }
    /* This is repeated, because etcd ignores it while it has configuration changes to apply. */
    if (r->leading.transferee == p->id && p->progress.match == etcd_wal_last_index(r->wal))
        interim_send(r, p->id, (struct raftpb_message){.type = RAFTPB_TIMEOUT_NOW});
}

/* The former leader is probably stopping. It also checks once per tick whether this member leads,
 * and would wait for its request timeout if the leadership had already moved on. */
void interim_transfer_received(struct interim *r, uint64_t from)
{
    for (struct interim_peer *p = r->peers; p < r->peers + r->peer_n; p++) {
        uint64_t ticks = r->election_ticks / 2 + 1;
        if (p->id == from)
            ticks = max_u64(ticks, RETURN_DELAY_MS / r->opt.heartbeat_ms);
        p->hand_over_at = max_u64(p->hand_over_at, r->now + ticks);
    }
}

static uint64_t rank(const struct interim *r, const struct interim_peer *p)
{
    return r->now - p->progress.heard_at < SILENT_TICKS ? p->progress.match + 1 : 0;
}

static struct interim_peer *best_successor(const struct interim *r)
{
    struct interim_peer *best = NULL;
    for (struct interim_peer *p = r->peers; p < r->peers + r->peer_n; p++)
        if (p->voter && p->id != r->id && (!best || rank(r, p) > rank(r, best)))
            best = p;
    return best;
}

enum rc interim_transfer(struct interim *r, uint64_t to)
{
    if (r->role != LEADER || r->stopped)
        return RC_NOT_LEADER;
    if (to == r->id || (r->leading.transferee && (!to || to == r->leading.transferee)))
        return RC_OK;
    struct interim_peer *p = to ? interim_peer(r, to) : best_successor(r);
    if (!p || !p->voter)
        return RC_NOT_FOUND;
    begin(r, p->id, r->election_ticks);
    interim_transfer_consider(r, p);
    return RC_OK;
}
