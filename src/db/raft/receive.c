/* Validates messages from other members and passes them to libraft. libraft trusts its input, so
 * this file enforces the rules R5, R6, R7, R12 to R14, and R16 of
 * docs/internals/architecture.md. */
#include "core/base/must.h"
#include "db/raft/contact.h"
#include "db/raft/progress.h"
#include "db/raft/reads.h"

#include <stdlib.h>

static enum rc report_conflict(const struct consensus *q, uint64_t from,
                               enum consensus_conflict kind)
{
    if (q->opt.on_conflict)
        q->opt.on_conflict(q->opt.arg, from, kind);
    return RC_OK;
}

/* ---- Entries ---- */

static enum rc check_entries(const struct consensus *q, const struct raft_message *m,
                             struct err *err)
{
    const struct raft_append_entries *a = &m->append_entries;
    struct err why = {0};
    for (unsigned i = 0; i < a->n_entries; i++) {
        const struct raft_entry *e = &a->entries[i];
        struct slice body = {e->buf.base, e->buf.len};
        enum rc rc = driver_check(q, (enum wal_entry_kind)e->type, body, &why);
        if (rc != RC_OK)
            return err_set(err, rc, "member %llx sent entry %llu, which %s",
                           (unsigned long long)m->server_id,
                           (unsigned long long)(a->prev_log_index + 1 + i), why.text);
    }
    return RC_OK;
}

/* Return true if the message agrees with the entries committed on this member. A current leader has
 * every committed entry, so a mismatch means that a member has lost data (rule R5 in
 * docs/internals/architecture.md).
 *
 * libraft cannot do this check. It never sees the entries that skip_committed removes, and it
 * terminates the process if it finds a mismatch. */
static bool agrees_with_committed(const struct consensus *q, const struct raft_append_entries *a)
{
    uint64_t committed = raft_commit_index(&q->raft);
    bool agrees = consensus_term_matches(q, a->prev_log_index, a->prev_log_term);
    for (unsigned i = 0; agrees && i < a->n_entries && a->prev_log_index + i < committed; i++)
        agrees = consensus_term_matches(q, a->prev_log_index + 1 + i, a->entries[i].term);
    return agrees;
}

/* Remove committed entries from the message, because libraft would append them again if it has
 * already trimmed them. This member's log has the same entries, so nothing is lost (rule R5 in
 * docs/internals/architecture.md). */
static void skip_committed(const struct consensus *q, struct raft_append_entries *a)
{
    uint64_t committed = raft_commit_index(&q->raft);
    if (a->prev_log_index >= committed)
        return;
    uint64_t known = committed - a->prev_log_index;
    unsigned skip = known < a->n_entries ? (unsigned)known : a->n_entries;
    if (skip > 0) /* a->entries may be NULL */
        a->entries += skip;
    a->n_entries -= skip;
    a->prev_log_index = committed;
    a->prev_log_term = wal_term(q->wal, committed);
}

/* Remove from the message the entries that this member's log already has. Otherwise memory would
 * leak: append_piece attaches an allocation (`batch`) to the first entry, and libraft hands back
 * only the new entries for freeing. */
static void skip_known(const struct consensus *q, struct raft_append_entries *a)
{
    while (a->n_entries > 0 && a->prev_log_index + 1 < wal_next_index(q->wal) &&
           wal_term(q->wal, a->prev_log_index + 1) == a->entries[0].term) {
        a->prev_log_index++;
        a->prev_log_term = a->entries[0].term;
        a->entries++;
        a->n_entries--;
    }
}

/* When a new configuration change arrives, mark the previous one as committed. Without this,
 * libraft would undo both changes if the newer one were rolled back before this member had applied
 * the older one. The step is safe, because a leader starts a change only after the previous one is
 * committed (rules R14 and R9 in docs/internals/architecture.md). */
static void keep_last_change(struct consensus *q, const struct raft_append_entries *a)
{
    uint64_t last = q->raft.configuration_uncommitted_index;
    if (a->n_entries > 0 && a->entries[0].type == RAFT_CHANGE && last > 0 &&
        last <= a->prev_log_index && a->prev_log_index < wal_next_index(q->wal) &&
        a->prev_log_term == wal_term(q->wal, a->prev_log_index))
        driver_commit_change(q, last);
}

/* Pass one AppendEntries message to libraft. libraft expects the first entry's `batch` field to be
 * a heap allocation, so allocate a dummy. Either libraft or keep_entries frees it. */
static void append_piece(struct consensus *q, struct raft_message *m, enum answer answer)
{
    struct raft_append_entries *a = &m->append_entries;
    keep_last_change(q, a);
    if (a->n_entries > 0) {
        a->entries[0].batch = raft_malloc(1);
        must(a->entries[0].batch);
    }
    driver_receive(q, m, answer);
}

/* Pass an AppendEntries message to libraft in parts, starting a new part at each configuration
 * change. libraft records a change under the index of the message's first entry, so the change must
 * be that entry (rule R6 in docs/internals/architecture.md). */
static void append(struct consensus *q, struct raft_message *m, enum answer answer)
{
    struct raft_append_entries rest = m->append_entries;
    do {
        struct raft_append_entries *a = &m->append_entries;
        unsigned n = rest.n_entries > 0;
        while (n < rest.n_entries && rest.entries[n].type != RAFT_CHANGE)
            n++;
        *a = rest;
        a->n_entries = n;
        if (n < rest.n_entries) {
            rest.prev_log_index += n;
            rest.prev_log_term = rest.entries[n - 1].term;
            rest.entries += n;
        }
        rest.n_entries -= n;
        append_piece(q, m, answer);
    } while (rest.n_entries > 0 && !q->failed);
}

/* Reject a message from another leader in this leader's own term. libraft does not check for this
 * case, and would misread its leader state as follower state. One term can have two leaders only if
 * a member has lost its stored vote. */
static enum rc check_leader(const struct consensus *q, const struct raft_message *m, uint64_t term,
                            struct err *err)
{
    if (!consensus_is_leader(q) || term != raft_current_term(&q->raft))
        return RC_OK;
    return err_set(err, RC_CORRUPT,
                   "member %llx also claims to be the leader in term %llu; two leaders in one term "
                   "mean that a member has lost its stored Raft vote",
                   (unsigned long long)m->server_id, (unsigned long long)term);
}

static enum rc receive_append(struct consensus *q, struct raft_message *m, bool answered,
                              struct err *err)
{
    struct raft_append_entries *a = &m->append_entries;
    enum answer answer = answered ? ANSWER_GIVEN : ANSWER_NONE;
    enum rc rc = check_leader(q, m, a->term, err);
    if (rc == RC_OK)
        rc = check_entries(q, m, err);
    if (rc != RC_OK)
        return rc;
    if (a->term < raft_current_term(&q->raft)) {
        answer = answered ? ANSWER_STALE : ANSWER_NONE;
    } else if (!agrees_with_committed(q, a)) {
        return report_conflict(q, m->server_id, CONSENSUS_LOG_DIFFERS);
    } else {
        skip_committed(q, a);
        skip_known(q, a);
    }
    append(q, m, answer);
    if (a->term == raft_current_term(&q->raft)) {
        q->led_term = a->term;
        q->leader_commit = a->leader_commit;
        election_heard_leader(q);
        if (a->n_entries > 0)
            contact_answer_if_slow(q, m->server_id);
    }
    return RC_OK;
}

/* ---- Votes ---- */

/* If this member's log lists the candidate as the only voter, treat the candidate's log as up to
 * date. That candidate has every committed entry, even if its log is shorter (rule R13 in
 * docs/internals/architecture.md).
 *
 * This case occurs if this member was the leader, logged its own removal, and never replicated that
 * entry. The candidate then still needs this member's vote. This member cannot become leader
 * instead, because in libraft removed servers do not campaign (unlike in the Raft thesis,
 * 4.2.2). */
static void forgive_short_log(const struct consensus *q, struct raft_request_vote *v)
{
    uint64_t last = wal_next_index(q->wal) - 1;
    if (last == 0 || !configuration_sole_voter(&q->raft.configuration, v->candidate_id))
        return;
    v->last_log_index = last;
    v->last_log_term = wal_term(q->wal, last);
}

/* Answer a vote request, even if this member's own log says that it is not a voter. The log may
 * lack the entry that promoted this member, while a candidate that has the entry needs its vote.
 * libraft would refuse to vote, so temporarily give libraft a configuration in which this member is
 * a voter (Raft thesis, 4.1; rule R13 in docs/internals/architecture.md). */
static void vote(struct consensus *q, struct raft_message *m)
{
    struct raft_configuration own = q->raft.configuration;
    bool votes = false;
    forgive_short_log(q, &m->request_vote);
    for (unsigned i = 0; i < own.n; i++)
        votes =
            votes || (own.servers[i].id == q->opt.member_id && own.servers[i].role == RAFT_VOTER);
    if (votes || consensus_is_leader(q)) {
        driver_receive(q, m, ANSWER_GIVEN);
        return;
    }
    raft_configuration_init(&q->raft.configuration);
    int rv =
        raft_configuration_add(&q->raft.configuration, q->opt.member_id, NO_ADDRESS, RAFT_VOTER);
    must(rv == 0); /* fails only when out of memory */
    driver_receive(q, m, ANSWER_GIVEN);
    raft_configuration_close(&q->raft.configuration);
    q->raft.configuration = own;
}

/* ---- AppendEntries responses ---- */

/* libraft assumes that a follower is still installing a snapshot until the follower reaches the
 * leader's newest snapshot index. That index may have advanced during the transfer. So send an
 * empty AppendEntries message positioned at the follower's last entry. If the logs match there,
 * libraft resumes replication from that entry. */
static void meet_follower(struct consensus *q, uint64_t id,
                          const struct raft_append_entries_result *r)
{
    const struct raft_trail *t = &q->raft.trail;
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES, .server_id = id};
    if (r->rejected == 0 || r->rejected != t->snapshot.index || r->last_log_index <= t->offset)
        return;
    m.append_entries =
        (struct raft_append_entries){.term = r->term,
                                     .prev_log_index = r->last_log_index,
                                     .prev_log_term = wal_term(q->wal, r->last_log_index),
                                     .leader_commit = raft_commit_index(&q->raft)};
    progress_queue(q, &m);
}

/* Return true if the follower's log ends before an entry that it acknowledged in this term.
 * Messages arrive in order, so the follower must have lost data. libraft would ignore such a
 * response forever, or fail an assertion (rules R4 and R16 in docs/internals/architecture.md). */
static bool has_shrunk(const struct consensus *q, uint64_t from,
                       const struct raft_append_entries_result *r)
{
    return consensus_is_leader(q) && r->term == raft_current_term(&q->raft) && r->rejected > 0 &&
           r->rejected != UINT64_MAX && r->last_log_index < consensus_match(q, from);
}

static void receive_answer(struct consensus *q, uint64_t from,
                           const struct raft_append_entries_result *r)
{
    if (!consensus_is_leader(q) || r->term != raft_current_term(&q->raft))
        return;
    progress_confirmed(q, from, r);
    meet_follower(q, from, r);
}

/* ---- Leadership transfer ---- */

/* Start the election that a leadership transfer (TimeoutNow) has requested, once this member's
 * whole log is durable. A vote request names the candidate's last durable entry, so voters with
 * later entries would reject a request that was sent too soon. If the leader has changed in the
 * meantime, libraft ignores the TimeoutNow message. */
void driver_take_lead(struct consensus *q)
{
    struct raft_message m = q->invitation;
    if (m.server_id == 0 || q->raft.last_stored + 1 < entry_cache_next(&q->entry_cache))
        return;
    q->invitation.server_id = 0;
    if (!driver_sole_voter(q)) /* on_timeout makes a sole voter the leader in a new term */
        driver_receive(q, &m, ANSWER_GIVEN);
}

/* ---- Dispatching messages ---- */

static enum rc receive_core(struct consensus *q, struct raft_message *m, bool answered,
                            struct err *err)
{
    enum rc rc;
    switch (m->type) {
    case RAFT_APPEND_ENTRIES:
        return receive_append(q, m, answered, err);
    case RAFT_INSTALL_SNAPSHOT:
        if (m->install_snapshot.term < raft_current_term(&q->raft))
            return RC_OK; /* ignore a snapshot from a stale leader */
        rc = check_leader(q, m, m->install_snapshot.term, err);
        if (rc != RC_OK)
            return rc;
        if (!consensus_term_matches(q, m->install_snapshot.last_index,
                                    m->install_snapshot.last_term))
            return report_conflict(q, m->server_id, CONSENSUS_LOG_DIFFERS);
        if (m->install_snapshot.last_index <= raft_commit_index(&q->raft)) {
            /* No snapshot is needed. Make libraft respond that this member has all entries up to
             * its commit index. */
            m->install_snapshot.last_index = raft_commit_index(&q->raft);
            m->install_snapshot.last_term = wal_term(q->wal, m->install_snapshot.last_index);
            break;
        }
        /* Do not pass the offer to libraft, which would neither vote nor campaign until the
         * snapshot has arrived. The member downloads the snapshot first, and then restarts
         * consensus from it. */
        if (q->opt.on_snapshot)
            q->opt.on_snapshot(q->opt.arg, m->server_id, m->install_snapshot.last_index);
        return RC_OK;
    case RAFT_REQUEST_VOTE_RESULT: /* only a candidate may process vote results */
        if (raft_state(&q->raft) != RAFT_CANDIDATE)
            return RC_OK;
        if (!election_admits_result(q, &m->request_vote_result))
            return RC_OK;
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        if (has_shrunk(q, m->server_id, &m->append_entries_result))
            return report_conflict(q, m->server_id, CONSENSUS_LOG_SHRANK);
        receive_answer(q, m->server_id, &m->append_entries_result);
        break;
    case RAFT_TIMEOUT_NOW:
        q->invitation = *m;
        q->transfer_term = m->timeout_now.term + 1;
        driver_take_lead(q);
        return RC_OK;
    case RAFT_REQUEST_VOTE:
        if (m->request_vote.disrupt_leader)
            q->transfer_term = m->request_vote.term;
        if (election_admits_request(q, &m->request_vote))
            vote(q, m);
        return RC_OK;
    }
    driver_receive(q, m, ANSWER_GIVEN);
    return RC_OK;
}

enum rc consensus_receive(struct consensus *q, uint64_t from, struct slice message, struct err *err)
{
    enum message_kind kind = message.n > 0 ? (enum message_kind)message.p[0] : 0;
    struct raft_message m;
    struct message_pair pair;
    enum rc rc;
    if (q->phase == CONSENSUS_LOADING || q->failed)
        return RC_OK;
    if (kind >= MESSAGE_READ_HEARTBEAT) {
        rc = message_decode_pair(message, &pair);
        if (rc == RC_OK)
            reads_receive(q, from, kind, pair);
    } else {
        rc = message_decode(message, &m);
        m.server_id = from;
        m.server_address = NO_ADDRESS;
        struct raft_entry *entries =
            m.type == RAFT_APPEND_ENTRIES ? m.append_entries.entries : NULL;
        if (rc == RC_OK) {
            if (m.type == RAFT_APPEND_ENTRIES && m.append_entries.n_entries > 0)
                traffic_received(&q->traffic, message.n, env_now_ns(q->env));
            rc = receive_core(q, &m, kind != MESSAGE_COMMITTED, err);
            free(entries);
            if (rc != RC_OK)
                return rc;
        }
    }
    if (rc != RC_OK)
        return err_set(err, rc, "member %llx sent a message of type %u that cannot be read",
                       (unsigned long long)from, kind);
    driver_apply(q);
    return RC_OK;
}

/* ---- Incomplete messages (contact.h) ---- */

void consensus_heard_leader(struct consensus *q, uint64_t from, uint64_t term)
{
    if (q->phase != CONSENSUS_RUNNING || term < q->raft.current_term || consensus_is_leader(q))
        return;
    struct raft_message m = {
        .type = RAFT_APPEND_ENTRIES, .server_id = from, .server_address = NO_ADDRESS};
    m.append_entries = (struct raft_append_entries){.version = 1, .term = term};
    driver_receive(q, &m, contact_is_answer_due(q) ? ANSWER_GIVEN : ANSWER_NONE);
    q->led_term = term;
    election_heard_leader(q);
}

void consensus_heard_follower(struct consensus *q, uint64_t from, uint64_t term)
{
    if (q->phase != CONSENSUS_RUNNING || term != q->raft.current_term || !consensus_is_leader(q))
        return;
    struct raft_message m = contact_empty_response(q, from);
    driver_receive(q, &m, ANSWER_GIVEN);
}
