/* The member's interface to the peer transport: emits outgoing messages and dispatches incoming
 * ones. */
#include "core/base/compare.h"
#include "core/base/rd.h"
#include "db/member/clone.h"
#include "db/member/conflict.h"
#include "db/member/corrupt_check.h"
#include "db/member/vote_relay.h"
#include "db/raft/message.h"
#include "db/state/members.h"

/* If the WAL is larger than this, a new member receives a snapshot. Replaying the log would write
 * all data twice, in large batches that delay other syncs. */
#define REPLAY_WAL_BYTES_MAX (64u << 20)

/* Handle a message that passes the leases' remaining times between leaders. First update whether
 * this member manages leases, because it may have lost leadership earlier in this event loop
 * iteration. */
static enum rc receive_lease_times(struct member *m, uint64_t from, unsigned kind,
                                   struct slice body)
{
    background_follow_role(m);
    return lease_handover_receive(m, from, kind, body);
}

static enum rc receive_lineage(struct member *m, uint64_t from, struct slice body)
{
    enum rc rc = conflict_receive(m->conflict, from, body);
    clone_review(m);
    return rc;
}

enum rc member_receive(struct member *m, uint64_t from, struct slice message, struct err *err)
{
    struct rd r = {.in = message};
    struct err why = {0};
    enum rc rc;
    if (m->stopped[0])
        return RC_OK;
    unsigned kind = rd_u8(&r);
    bool is_clone_check = kind == CLONE_MESSAGE_CHALLENGE || kind == CLONE_MESSAGE_ANSWER;
    if (kind != MEMBER_MESSAGE_LINEAGE && !is_clone_check && !conflict_admits(m->conflict, from))
        return RC_OK;
    if (kind != MEMBER_MESSAGE_CONDITION)
        monitor_count_traffic(m, from, message.n, true);
    if (m->opt.repairs)
        repair_note_message(m, from, kind);
    if (message.n > 0 && kind < MEMBER_MESSAGE_FORWARD)
        return consensus_receive(m->consensus, from, message, err);
    if (kind == MEMBER_MESSAGE_LINEAGE)
        rc = receive_lineage(m, from, r.in);
    else if (is_clone_check)
        rc = clone_receive(m, from, kind, r.in);
    else if (kind == RELAY_MESSAGE)
        rc = vote_relay_receive(m, from, message, &why);
    else if (kind == MEMBER_MESSAGE_CONDITION)
        rc = monitor_receive(m, from, r.in);
    else if (kind == MEMBER_MESSAGE_LOAD_TEST)
        rc = monitor_receive_load_test(m, from, r.in);
    else if (m->opt.repairs || storage_damage(m->storage))
        /* Drop the request while the database is damaged or being repaired. The sender repeats it
         * to the next leader. */
        rc = RC_OK;
    else if (kind == MEMBER_MESSAGE_FORWARD || kind == MEMBER_MESSAGE_REFUSED)
        rc = forward_receive(m, from, kind, r.in, &why);
    else if (kind == MEMBER_MESSAGE_HASH || kind == MEMBER_MESSAGE_HASHED)
        rc = corrupt_check_receive(m->corrupt_check, from, kind, r.in);
    else if (kind == MEMBER_MESSAGE_ASK_LEASE_TIMES || kind == MEMBER_MESSAGE_LEASE_TIMES)
        rc = receive_lease_times(m, from, kind, r.in);
    else
        rc = leader_rpc_receive(m, from, kind, r.in);
    return rc == RC_OK
               ? rc
               : err_set(err, rc, "member %llx sent a message of type %u that %s",
                         (unsigned long long)from, kind, why.text[0] ? why.text : "cannot be read");
}

void member_receiving(struct member *m, uint64_t from, size_t bytes, struct slice part)
{
    size_t before = part.n - min_u64(bytes, part.n);
    bool advances = part.n / MEMBER_CONTACT_BYTES > before / MEMBER_CONTACT_BYTES;
    if (m->stopped[0] || !conflict_admits(m->conflict, from))
        return;
    if (advances || before == 0)
        monitor_heard(m, from);
    monitor_count_traffic(m, from, part.n, false);
    uint64_t term = message_peek_term(part);
    if (term == 0)
        return;
    if (part.p[0] == MESSAGE_APPEND && advances)
        consensus_heard_leader(m->consensus, from, term);
    /* Count forwarded writes as a sign that the follower is alive, because they can fill the link
     * and delay its Raft messages. A large write counts once every MEMBER_CONTACT_BYTES. The start
     * of a message (`before` is 0) also counts, which covers small writes. */
    if (part.p[0] == MEMBER_MESSAGE_FORWARD && (advances || before == 0))
        consensus_heard_follower(m->consensus, from, term);
}

void member_connected(struct member *m, uint64_t to, bool up)
{
    if (up && m->wal && wal_disk_bytes(m->wal) > REPLAY_WAL_BYTES_MAX)
        consensus_prefer_snapshot(m->consensus, state_flushed(m->state));
    leader_rpc_repeat(m, to);
    consensus_connected(m->consensus, to, up);
    conflict_connected(m->conflict, to, up);
    if (up)
        forward_check_lost(m);
}

void member_accepted(struct member *m, uint64_t from)
{
    leader_rpc_repeat(m, from);
    conflict_accepted(m->conflict, from);
    consensus_accepted(m->consensus, from);
    /* Check for lost forwarded writes. If the leader refused one, its refusal may have been lost
     * with the previous connection. */
    forward_check_lost(m);
}

void member_unreachable(struct member *m, uint64_t id)
{
    consensus_unreachable(m->consensus, id);
    clone_note_unreachable(m, id);
}

void member_emit(struct member *m, uint64_t to, struct buf *out, size_t max)
{
    struct monitor_link *l = monitor_link_to(m, to);
    size_t before = out->n;
    consensus_emit(m->consensus, to, out, max);
    if (l)
        l->sent_bytes += out->n - before;
}

void member_send(struct member *m, uint64_t to, struct slice message)
{
    consensus_send(m->consensus, to, message);
}

bool member_has_output(const struct member *m, uint64_t to)
{
    return consensus_has_output(m->consensus, to);
}

uint64_t member_peers_version(const struct member *m)
{
    if (m->delegate)
        return state_members(m->state)->changes;
    uint64_t configured =
        consensus_configuration_index(m->consensus) * 2 + consensus_is_changing(m->consensus);
    return state_members(m->state)->changes << 40 ^ configured;
}
