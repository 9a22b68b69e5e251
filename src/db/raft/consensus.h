/* consensus - consensus: every member applies the proposed entries in the same order, or drops
 * them.
 *
 * This drives the core of libraft 0.22.1, raft_step(), which takes an event and returns an update,
 * without I/O or a clock of its own. Only this folder calls raft_*, and only driver.c steps the
 * core. The core is safe only under the rules R1 … R16. Each stands for a bug that was reproduced
 * in simulation; the rules are written beside the code that keeps them, and listed in
 * docs/internals/architecture.md (Consensus).
 *
 * A single member runs the same code with one voter. Between members there is one ordered stream in
 * each direction (link.h). Everything happens on the loop thread. */
#ifndef MOAT_DB_RAFT_CONSENSUS_H
#define MOAT_DB_RAFT_CONSENSUS_H

#include "core/base/arena.h"
#include "core/env/env.h"
#include "db/raft/read_index.h"
#include "db/wal/wal.h"

#define CONSENSUS_ELECTION_MS  1000u
#define CONSENSUS_HEARTBEAT_MS 100u
#define CONSENSUS_INFLIGHT_MAX 4096u /* entries in flight to a follower (R10) */
#define CONSENSUS_SUBMIT_MAX   4096u /* proposals handed to the core in one step */

struct consensus;

/* A member, as consensus sees it. A learner gets all entries and has no vote. */
struct consensus_member {
    uint64_t id;
    bool learner;
};

/* With what a cluster begins: the same for each of its first members. */
struct consensus_bootstrap {
    const struct consensus_server {
        uint64_t id;
        const char *address;
    } * servers; /* who votes, by rising ID */
    size_t server_n;
    struct slice command; /* the first one; may be empty */
};

/* What another member's message has proved about its log. */
enum consensus_conflict {
    CONSENSUS_LOG_DIFFERS, /* it leads, with another entry where this member has a committed one */
    CONSENSUS_LOG_SHRANK   /* it lacks entries that it has confirmed in this term */
};

struct consensus_options {
    struct env *env;
    uint64_t member_id;
    const char *address;   /* the member's peer URLs, comma separated */
    uint32_t election_ms;  /* 0: CONSENSUS_ELECTION_MS */
    uint32_t heartbeat_ms; /* 0: CONSENSUS_HEARTBEAT_MS */
    bool alone; /* start as the only voter, whatever the log says (--force-new-cluster) */
    const struct consensus_bootstrap *beginning; /* of a new log. NULL: of this member alone */
    bool joins;       /* a new log stays empty: the cluster's leader fills it */
    bool no_pre_vote; /* disturb a leader without asking first whether others miss it, too */
    bool patient;     /* wait as long for the first leader as for a later one, not half as long */
    void *arg;
    /* Apply a committed entry: each once, in order of index. ctx is the one given to
     * consensus_propose, or NULL if the entry was not proposed here since the start. The body
     * borrows. False: it needs more time; it is called again for the same entry in each
     * consensus_flush, and later entries wait. */
    bool (*on_apply)(void *arg, const struct wal_entry *e, void *ctx);
    /* The proposal is dropped, because this member does not lead; the callee may take its body.
     * term 0: it was in no log. Else a new leader has replaced it here, and it may still be
     * committed, until an entry of a later term than this is. */
    void (*on_drop)(void *arg, void *ctx, struct buf *body, uint64_t term);
    /* Can this member apply a command that a peer, or an earlier run, has written? err completes
     * "entry 12 ". NULL: always. */
    enum rc (*check)(void *arg, struct slice body, struct err *err);
    /* May this command, once it is applied, take a member away? NULL: none does. */
    bool (*removes)(struct slice body);
    /* There is something to send to that member: consensus_emit gives it. Not needed by a member
     * that is never connected to any. */
    void (*wake)(void *arg, uint64_t to);
    /* The leader no longer has the entries that this member lacks, but a snapshot up to this index
     * or a later one. Repeated until they are here. May be NULL. */
    void (*on_snapshot)(void *arg, uint64_t leader, uint64_t index);
    /* The log has a new mark (consensus_mark_of). Whatever the callee says to a member is sent
     * before that entry. May be NULL. */
    void (*on_mark)(void *arg);
    /* The message that proves it has been dropped. May be NULL. */
    void (*on_conflict)(void *arg, uint64_t from, enum consensus_conflict kind);
    /* The core or the log failed in a way that must end the process (R11). */
    void (*on_fatal)(void *arg, const char *sentence);
};

/* The state that storage already holds: the last entry applied to it, durably. */
struct consensus_snapshot {
    uint64_t index; /* 0: none */
    uint64_t term;
    uint64_t conf_index;
    struct slice conf; /* as consensus_configuration gave it; borrowed */
    /* There is state although index is 0: it was restored from a snapshot and has no log. It must
     * be stored under an index before anything is proposed. */
    bool restored;
    /* It has come from the leader, since the log did not go so far. */
    bool installed;
};

struct consensus *consensus_new(const struct consensus_options *opt);
void consensus_free(struct consensus *q);

/* Pass the log's entries in order: wal_open's visit, from snapshot.index + 1 on. */
void consensus_load(struct consensus *q, const struct wal_entry *e);

/* Start with the log just opened, what its recovery found, and the state in storage. A log that was
 * just created becomes a cluster of one. Entries known to be committed are applied before this
 * returns; with a sole voter these are all entries. */
MUST_USE enum rc consensus_start(struct consensus *q, struct wal *wal,
                                 const struct wal_recovered *found,
                                 const struct consensus_snapshot *snap, struct err *err);

/* Propose a command; *body is taken over and emptied. It goes into the log in the present term or
 * not at all. Exactly one of on_apply, on_drop follows with ctx, never from within this call. */
void consensus_propose(struct consensus *q, struct buf *body, void *ctx);

/* Call at the end of each turn of the loop: passes proposals to the core, starts the log's next
 * batch, and continues an entry that was not finished. */
void consensus_flush(struct consensus *q);
/* Is there an entry that on_apply has not finished? */
bool consensus_is_applying(const struct consensus *q);
/* Finish it now, and apply the entries that waited behind it. */
void consensus_finish(struct consensus *q);

/* wal's on_durable; whoever opened the log passes it on. */
void consensus_durable(struct consensus *q, uint64_t index);

/* Set who belongs to the cluster, according to the state: at most CONFIGURATION_SERVERS_MAX. n 0:
 * the state does not say, and the configuration stays. The configuration follows (membership.h).
 * Call it after consensus_start (and after what --force-new-cluster proposes), and from on_apply
 * when an entry has changed the members; it has no effect before. */
void consensus_set_members(struct consensus *q, const struct consensus_member *v, size_t n);

/* ---- Other members ---- */

/* An ordered stream to that member begins, or is lost. What was not emitted until then is
 * dropped. */
void consensus_connected(struct consensus *q, uint64_t to, bool up);
bool consensus_is_connected(const struct consensus *q, uint64_t to);
/* A new stream from that member begins: what it said on an older one may not have come. */
void consensus_accepted(struct consensus *q, uint64_t from);
/* Append what is to be sent, about max bytes at most: messages as core/base/frames.h has them,
 * perhaps only a part of one. */
void consensus_emit(struct consensus *q, uint64_t to, struct buf *out, size_t max);
bool consensus_has_output(const struct consensus *q, uint64_t to);
/* Send a message that is not for consensus: its first byte is MESSAGE_OTHERS or more. It is lost if
 * the member is not connected. */
void consensus_send(struct consensus *q, uint64_t to, struct slice message);
/* Handle a message from another member. Messages of one stream come in order, and those of an
 * older one not at all once a newer has begun. A failure means that the sender cannot be
 * understood, or sends what cannot be applied here. */
MUST_USE enum rc consensus_receive(struct consensus *q, uint64_t from, struct slice message,
                                   struct err *err);

/* Give the lead to that member, or to the one that is furthest (0). Meanwhile proposals are
 * dropped. RC_NOT_LEADER; RC_NOT_FOUND: it does not vote, or nobody else does. */
MUST_USE enum rc consensus_transfer(struct consensus *q, uint64_t to);
/* The member that this leader is giving the lead to; 0: none. */
uint64_t consensus_transferee(const struct consensus *q);
/* The latest term whose election this member knows to come from a transfer; 0: none. */
uint64_t consensus_transfer_term(const struct consensus *q);
/* How far that member's log agrees with ours, as far as we know while we lead; else 0. */
uint64_t consensus_match(const struct consensus *q, uint64_t id);

/* A linearizable read (read_index.h): w->ready runs once, perhaps within the call. RC_OK:
 * everything acknowledged before this call is applied here, and this member has led at some time
 * since. Without a leader it waits, without a limit; consensus_free gives RC_NOT_LEADER. */
void consensus_read(struct consensus *q, struct read_waiter *w);
/* Cancel a waiting read: ready is not called. */
void consensus_read_cancel(struct read_waiter *w);

/* Storage holds everything up to index durably (two commits ago, docs/internals/architecture.md,
 * Storage): the log may be trimmed, `trailing` entries kept. */
void consensus_trim(struct consensus *q, uint64_t index, uint64_t trailing);

/* The last committed configuration and its index, for storage to keep beside the applied index. */
void consensus_configuration(const struct consensus *q, uint64_t *index, struct buf *out);

/* Who votes by a configuration as consensus_configuration gives it, or as the body of a WAL_CHANGE
 * has it. Addresses are in the arena. Returns how many; 0: it cannot be read. */
size_t consensus_voters_of(struct slice conf, struct arena *arena, struct consensus_server *out,
                           size_t max);

/* The index of the configuration in force, committed or not, and the servers that it has; returns
 * how many. */
uint64_t consensus_configuration_index(const struct consensus *q);
bool consensus_is_changing(const struct consensus *q); /* it is not committed yet */
size_t consensus_servers(const struct consensus *q, struct consensus_server *out, size_t max);

/* A member's address at its first start, as the configuration has it; NULL: it is not there. */
const char *consensus_address(const struct consensus *q, uint64_t id);

/* Does a configuration have that member: the one in force, or the last that was committed? */
bool consensus_has_server(const struct consensus *q, uint64_t id);

/* How many voters must agree, and how many there are. */
struct consensus_quorum {
    size_t needed;
    size_t voters;
};
struct consensus_quorum consensus_quorum(const struct consensus *q);

bool consensus_is_leader(const struct consensus *q);
/* … and has applied all that earlier leaders may have acknowledged. */
bool consensus_is_caught_up_leader(const struct consensus *q);
uint64_t consensus_leader(const struct consensus *q); /* member ID, 0: none known */
uint64_t
consensus_connected_leader(const struct consensus *q); /* the same, 0 also if it is not connected */
uint64_t consensus_term(const struct consensus *q);
uint64_t consensus_applied(const struct consensus *q);
uint64_t consensus_committed(const struct consensus *q);
size_t consensus_pending_bytes(const struct consensus *q); /* of proposals not applied yet */

/* ---- Comparing logs ---- */

/* A leader begins its term with a barrier that holds a random number, the mark of that term. 0: the
 * entry has no mark. */
uint64_t consensus_mark_of(const struct wal_entry *e);
/* Visit the marks of the entries that are not applied yet, from that index on. */
void consensus_each_mark(const struct consensus *q, uint64_t from,
                         void (*visit)(void *arg, const struct wal_entry *e, uint64_t mark),
                         void *arg);
/* False if the committed entry with this index is known to have another term. */
bool consensus_term_matches(const struct consensus *q, uint64_t index, uint64_t term);
bool consensus_is_voter(const struct consensus *q, uint64_t id); /* by the configuration in force */
uint64_t consensus_last_index(const struct consensus *q);
uint64_t consensus_applied_term(const struct consensus *q);

void consensus_check(const struct consensus *q);

#endif
