/* consensus - Raft consensus: all members apply the same committed entries in the same order.
 *
 * This module drives the core of libraft 0.22.1. The core, raft_step(), takes an event and returns
 * an update; it does no I/O and has no clock. Only this folder calls raft_* functions, and only
 * driver.c calls raft_step(). The core is safe only if the rules R1 to R18 are followed. Each rule
 * prevents a bug that was reproduced in simulation. The rules are cited next to the code that
 * enforces them and are listed in docs/internals/architecture.md (Consensus).
 *
 * A single-member cluster runs the same code with one voter. Each pair of members has one ordered
 * stream in each direction (progress.h). All functions run on the event loop thread. */
#ifndef MOAT_DB_RAFT_CONSENSUS_H
#define MOAT_DB_RAFT_CONSENSUS_H

#include "core/base/arena.h"
#include "core/env/env.h"
#include "db/raft/read_index.h"
#include "db/wal/wal.h"

#define CONSENSUS_ELECTION_MS  1000u
#define CONSENSUS_HEARTBEAT_MS 100u
#define CONSENSUS_INFLIGHT_MAX 32768u /* maximum entries in flight to one follower (rule R10) */
#define CONSENSUS_SUBMIT_MAX   4096u  /* maximum proposals passed to libraft in one step */
/* If a WAL write takes at least this long, the member may apply committed entries before they are
 * durable on its own disk. */
#define CONSENSUS_SLOW_SYNC_MS 50u
/* Maximum total size of the entries that are applied before they are durable on this member. */
#define CONSENSUS_AHEAD_BYTES (16u << 20)

struct consensus;

/* A cluster member. A learner receives all entries but does not vote. */
struct consensus_member {
    uint64_t id;
    bool learner;
};

/* The initial contents of a new cluster's log. All founding members must use the same values. */
struct consensus_bootstrap {
    const struct consensus_server {
        uint64_t id;
        const char *address;
    } * servers; /* the voting members, sorted by ID */
    size_t server_n;
    struct slice command; /* the first command in the log; may be empty */
};

/* An inconsistency in another member's log, proved by a message from that member. */
enum consensus_conflict {
    /* The other member is the leader, and its log contradicts an entry committed on this member. */
    CONSENSUS_LOG_DIFFERS,
    /* The other member lacks entries that it acknowledged earlier in this term. */
    CONSENSUS_LOG_SHRANK
};

struct consensus_options {
    struct env *env;
    uint64_t member_id;
    const char *address;   /* this member's peer URLs, comma-separated */
    uint32_t election_ms;  /* election timeout; 0 means CONSENSUS_ELECTION_MS */
    uint32_t heartbeat_ms; /* heartbeat interval; 0 means CONSENSUS_HEARTBEAT_MS */
    /* Start as the only voter, regardless of the configuration in the log (--force-new-cluster). */
    bool alone;
    /* The initial contents of a new log. NULL creates a single-member cluster. */
    const struct consensus_bootstrap *beginning;
    /* This member joins an existing cluster: a new log stays empty until the leader fills it. */
    bool joins;
    /* Start elections without Raft's pre-vote phase. */
    bool no_pre_vote;
    /* Wait a full election timeout before the first election, even if a quorum is connected. */
    bool patient;
    void *arg;
    /* Called to apply each committed entry, in index order. ctx is the value passed to
     * consensus_propose, or NULL if this process did not propose the entry. The entry's body is
     * borrowed. Return false if the entry needs more time: each consensus_flush then calls on_apply
     * again for the same entry, and later entries wait. */
    bool (*on_apply)(void *arg, const struct wal_entry *e, void *ctx);
    /* Return true if a committed command may be applied now, although it is not yet durable on this
     * member (rule R3). The body is empty for a barrier. If NULL, every entry waits for the disk.
     */
    bool (*may_apply_early)(void *arg, struct slice body);
    /* Called when a proposal is dropped because this member is not the leader. The callee may take
     * ownership of the body. If term is 0, the proposal never entered a log. Otherwise a new leader
     * has overwritten it in this member's log, and it may still be committed until an entry with a
     * later term is committed. */
    void (*on_drop)(void *arg, void *ctx, struct buf *body, uint64_t term);
    /* Check that this member can apply a command that came from a peer or from the WAL at startup.
     * The caller prints the text in err after words such as "entry 12 ", so the text must begin
     * with a verb. If NULL, every command is accepted. */
    enum rc (*check)(void *arg, struct slice body, struct err *err);
    /* Return true if applying the command may remove a member. If NULL, no command removes
     * members. */
    bool (*removes)(struct slice body);
    /* Called when there is output for member `to`, which consensus_emit returns. A member that
     * never connects to peers does not need this callback. */
    void (*wake)(void *arg, uint64_t to);
    /* Called when this member needs a snapshot because the leader has trimmed the entries that it
     * lacks. The leader's snapshot reaches at least to index. The call is repeated until this
     * member has caught up. May be NULL. */
    void (*on_snapshot)(void *arg, uint64_t leader, uint64_t index);
    /* Called when a leader's first entry of a term, which carries a random number
     * (consensus_mark_of), is added to the log. Messages that the callee sends to a member are
     * delivered before that entry. May be NULL. */
    void (*on_mark)(void *arg);
    /* Called when a message proves that the sender's log is inconsistent. The message has been
     * dropped. May be NULL. */
    void (*on_conflict)(void *arg, uint64_t from, enum consensus_conflict kind);
    /* Called when libraft or the WAL has failed and the process must exit (rule R11). */
    void (*on_fatal)(void *arg, const char *sentence);
};

/* The position of the database in the log: the last entry that was durably applied to it. */
struct consensus_snapshot {
    uint64_t index; /* 0 if no entry was applied */
    uint64_t term;
    uint64_t conf_index;
    struct slice conf; /* the output of consensus_configuration; borrowed */
    /* The database has data although index is 0, because it was restored from a snapshot and has no
     * log. The caller must write an applied index to the database before it proposes anything. */
    bool restored;
    /* The database is a snapshot from the leader, so the local log may end before index. */
    bool installed;
    uint64_t term_min; /* if restored or installed: the lowest term in which the member may start */
};

struct consensus *consensus_new(const struct consensus_options *opt);
void consensus_free(struct consensus *q);

/* Load one entry at startup. Call this from wal_open's visit callback for every entry from
 * snapshot.index + 1 on, in order. */
void consensus_load(struct consensus *q, const struct wal_entry *e);

/* Start consensus with the newly opened WAL, the result of its recovery, and the position of the
 * database. A newly created log is initialized as the options `beginning` and `joins` specify.
 * Entries known to be committed are applied before this function returns; if this member is the
 * only voter, all entries are. */
MUST_USE enum rc consensus_start(struct consensus *q, struct wal *wal,
                                 const struct wal_recovered *found,
                                 const struct consensus_snapshot *snap, struct err *err);

/* Use this instead of consensus_start for a member without a database. Raft does not run and its
 * messages are dropped, but consensus_send and the queries work. */
void consensus_start_idle(struct consensus *q, struct wal *wal);
/* Return true if applying the log to an empty database rebuilds the whole state. */
bool consensus_log_is_complete(const struct consensus *q);

/* Propose a command. Takes ownership of *body and empties it. The command enters the log in the
 * current term or not at all. Either on_apply or on_drop is later called with ctx, never from
 * within this call. */
void consensus_propose(struct consensus *q, struct buf *body, void *ctx);

/* Pass queued proposals to libraft, start the next WAL batch, and continue applying an unfinished
 * entry. Call this at the end of each event loop iteration. */
void consensus_flush(struct consensus *q);
/* Return true if on_apply has started an entry but has not finished it. */
bool consensus_is_applying(const struct consensus *q);
/* Finish applying the partly applied entry now, and then apply the committed entries after it. */
void consensus_finish(struct consensus *q);
/* Never call on_apply again. Raft continues. May be called from on_apply. */
void consensus_stop_applying(struct consensus *q);

/* Report that entries up to index are durable. The code that opened the WAL calls this from the
 * WAL's on_durable callback. */
void consensus_durable(struct consensus *q, uint64_t index);

/* Set the list of members, as recorded in the state machine; n is at most
 * CONFIGURATION_SERVERS_MAX. The Raft configuration is then changed to match (membership.h). If n
 * is 0, the configuration is left unchanged. Call this after consensus_start (and after the
 * proposals of --force-new-cluster), and from on_apply when an entry has changed the members.
 * Earlier calls have no effect. */
void consensus_set_members(struct consensus *q, const struct consensus_member *v, size_t n);

/* ---- Other members ---- */

/* Report that the outgoing stream to member `to` was opened (up) or lost. Output that was queued
 * but not yet emitted is dropped. */
void consensus_connected(struct consensus *q, uint64_t to, bool up);
bool consensus_is_connected(const struct consensus *q, uint64_t to);
/* Report a new incoming stream from a member. Messages that the member sent on an older stream may
 * have been lost. */
void consensus_accepted(struct consensus *q, uint64_t from);
/* Report that no stream to or from a member is open, and that an attempt to open one has just
 * failed. If that member is the leader, an election starts at once (election.h). A wrong report is
 * safe. */
void consensus_unreachable(struct consensus *q, uint64_t id);
/* Append up to about max bytes of pending output for member `to`. Messages are framed as in
 * core/base/frames.h; the last one may be incomplete. */
void consensus_emit(struct consensus *q, uint64_t to, struct buf *out, size_t max);
bool consensus_has_output(const struct consensus *q, uint64_t to);
/* Send a non-Raft message, whose first byte must be MESSAGE_OTHERS or higher. The message is
 * dropped if the member is not connected. */
void consensus_send(struct consensus *q, uint64_t to, struct slice message);
/* Handle a message from another member. The caller must deliver each stream's messages in order,
 * and none from an old stream after a newer one has opened. Fails if the message is malformed or
 * contains an entry that this member cannot apply. */
MUST_USE enum rc consensus_receive(struct consensus *q, uint64_t from, struct slice message,
                                   struct err *err);
/* Report that a message with entries from the leader of `term` is partly received. The partial
 * message counts as a heartbeat. */
void consensus_heard_leader(struct consensus *q, uint64_t from, uint64_t term);
/* Report that a follower is forwarding writes for `term`. The follower's Raft responses are queued
 * after those writes, so the writes count as a response. */
void consensus_heard_follower(struct consensus *q, uint64_t from, uint64_t term);

/* Transfer leadership to member `to`. Proposals are dropped during the transfer. Returns
 * RC_NOT_LEADER if this member is not the leader or is already transferring, and RC_NOT_FOUND if
 * the target is not a voter. `to` may be 0 only while a delegate is set (delegate.h), which then
 * chooses the target. */
MUST_USE enum rc consensus_transfer(struct consensus *q, uint64_t to);
/* Return the target of the leadership transfer in progress, or 0 if there is none. */
uint64_t consensus_transferee(const struct consensus *q);
/* Return the latest term whose election is known to result from a leadership transfer, or 0. */
uint64_t consensus_transfer_term(const struct consensus *q);
/* Return the highest index known to be replicated on member id. Returns 0 if this member is not the
 * leader. */
uint64_t consensus_match(const struct consensus *q, uint64_t id);

/* Start a linearizable read (read_index.h). w->ready is called once, possibly from within this
 * call. RC_OK means that every write acknowledged before this call has been applied on this member.
 * Without a leader the read waits indefinitely; consensus_free completes it with RC_NOT_LEADER. */
void consensus_read(struct consensus *q, struct read_waiter *w);
/* Cancel a pending read. Its ready callback is not called. */
void consensus_read_cancel(struct read_waiter *w);

/* Remove log entries up to index, but keep the last `trailing` of those entries. All entries up to
 * index must be durable in the database. The database's second-latest commit is always durable
 * (docs/internals/architecture.md, Storage). */
void consensus_trim(struct consensus *q, uint64_t index, uint64_t trailing);
/* From now on, offer a snapshot to a member with an empty log, even if the WAL is complete. The
 * database has the entries up to `stored`. The WAL is unchanged. */
void consensus_prefer_snapshot(struct consensus *q, uint64_t stored);

/* Return the last committed configuration and its index, which the database stores together with
 * the applied index. */
void consensus_configuration(const struct consensus *q, uint64_t *index, struct buf *out);

/* List the voters of an encoded configuration (the output of consensus_configuration, or the body
 * of a WAL_CHANGE entry). The addresses are allocated in the arena. Returns the number of voters,
 * or 0 if conf is malformed. */
size_t consensus_voters_of(struct slice conf, struct arena *arena, struct consensus_server *out,
                           size_t max);

/* Return the log index of the current configuration, which may be uncommitted. */
uint64_t consensus_configuration_index(const struct consensus *q);
/* Return true if the current configuration is not yet committed. */
bool consensus_is_changing(const struct consensus *q);
/* Store up to max servers of the current configuration in out, and return their number. */
size_t consensus_servers(const struct consensus *q, struct consensus_server *out, size_t max);

/* Return a member's address as recorded in the configuration at its first start, or NULL if the
 * member is not in the configuration. */
const char *consensus_address(const struct consensus *q, uint64_t id);

/* Return true if the member is in the current configuration or in the last committed one. */
bool consensus_has_server(const struct consensus *q, uint64_t id);

/* The size of a quorum, and the total number of voters. */
struct consensus_quorum {
    size_t needed;
    size_t voters;
};
struct consensus_quorum consensus_quorum(const struct consensus *q);

bool consensus_is_leader(const struct consensus *q);
/* Return true if this member is the leader and has applied every entry that earlier leaders may
 * have acknowledged. */
bool consensus_is_caught_up_leader(const struct consensus *q);
/* Return the leader's member ID, or 0 if no leader is known. */
uint64_t consensus_leader(const struct consensus *q);
uint64_t
/* Return the leader's member ID, or 0 if the leader is unknown or not connected. */
consensus_connected_leader(const struct consensus *q);
uint64_t consensus_term(const struct consensus *q);
uint64_t consensus_applied(const struct consensus *q);
uint64_t consensus_committed(const struct consensus *q);
/* Return true if committed entries cannot be applied yet because this member has not finished
 * writing them to its WAL. */
bool consensus_awaits_disk(const struct consensus *q);
/* Return the total size of the proposals that are not yet applied. */
size_t consensus_pending_bytes(const struct consensus *q);

/* ---- Comparing logs ---- */

/* Return the term mark in an entry, or 0 if it has none. A term mark is a random number that each
 * leader puts in the barrier entry that starts its term. */
uint64_t consensus_mark_of(const struct wal_entry *e);
/* Call visit for each unapplied entry from index `from` on that carries a term mark (the random
 * number that a leader logs at the start of its term). */
void consensus_each_mark(const struct consensus *q, uint64_t from,
                         void (*visit)(void *arg, const struct wal_entry *e, uint64_t mark),
                         void *arg);
/* Return false if the committed entry at index is known to have a different term. */
bool consensus_term_matches(const struct consensus *q, uint64_t index, uint64_t term);
/* Return true if the member is a voter in the current configuration. */
bool consensus_is_voter(const struct consensus *q, uint64_t id);
uint64_t consensus_last_index(const struct consensus *q);
uint64_t consensus_applied_term(const struct consensus *q);

void consensus_check(const struct consensus *q);

#endif
