#include "db/member/vote_relay.h"

#include "core/base/rd.h"
#include "db/member/conflict.h"
#include "db/member/inner.h"
#include "db/raft/message.h"

static bool can_relay(void *member, uint64_t peer)
{
    return member_speaks_protocol_4(member, peer);
}

void vote_relay_begin(struct member *m)
{
    consensus_relay_votes(m->consensus, can_relay);
}

static bool has_newer_log(const struct member *m, const struct raft_request_vote *candidate)
{
    uint64_t last = consensus_last_index(m->consensus);
    uint64_t term = last > 0 ? wal_term(m->wal, last) : 0;
    return candidate->last_log_term != term ? candidate->last_log_term > term
                                            : candidate->last_log_index > last;
}

static bool is_needed(const struct member *m, const struct raft_message *vote)
{
    return !m->opt.repairs && consensus_leader(m->consensus) == 0 &&
           (vote->type == RAFT_REQUEST_VOTE_RESULT || has_newer_log(m, &vote->request_vote));
}

enum rc vote_relay_receive(struct member *m, uint64_t from, struct slice message, struct err *err)
{
    struct rd r = {.in = slice_skip(message, 1)};
    struct raft_message vote;
    uint64_t sender = rd_u64(&r);
    uint64_t receiver = rd_u64(&r);
    unsigned kind = r.in.n > 0 ? r.in.p[0] : 0;
    if (r.failed || sender == 0 || sender == m->id.member ||
        (kind != MESSAGE_VOTE && kind != MESSAGE_VOTED) || message_decode(r.in, &vote) != RC_OK)
        return RC_MALFORMED;
    if (receiver != m->id.member) {
        if (sender == from && member_speaks_protocol_4(m, receiver) && is_needed(m, &vote))
            consensus_send(m->consensus, receiver, message);
        return RC_OK;
    }
    /* The sender's ID is not authenticated, so only a member that needs the relay trusts it. */
    if (!consensus_relays_votes(m->consensus) || member_has_left(m, sender) ||
        !conflict_admits(m->conflict, sender))
        return RC_OK;
    return consensus_receive(m->consensus, sender, r.in, err);
}
