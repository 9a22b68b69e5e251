/* driver - the definitions that the files of db/raft share. Private to this folder.
 *
 * struct consensus owns libraft's core (struct raft), the log entries that are not yet applied, and
 * the proposals that have not yet been passed to the core. The core itself stores only (index,
 * term) pairs. */
#ifndef MOAT_DB_RAFT_DRIVER_H
#define MOAT_DB_RAFT_DRIVER_H

#include "db/raft/configuration.h"
#include "db/raft/consensus.h"
#include "db/raft/delegate.h"
#include "db/raft/election.h"
#include "db/raft/entry_cache.h"
#include "db/raft/traffic.h"

#include <raft.h>

/* Later versions of libraft change the ownership of entry memory; earlier versions lose data. */
_Static_assert(RAFT_VERSION_NUMBER == 2201, "the driver fits libraft 0.22.1 only");

/* libraft keeps a server's address, but does not use it. */
#define NO_ADDRESS "-"

struct progress;

struct proposal {
    struct buf body;
    void *ctx;
    uint64_t term; /* the term in which it was proposed */
};

/* How the driver treats libraft's response to an AppendEntries message: send it, send the response
 * for a stale leader instead, or send nothing. */
enum answer {
    ANSWER_GIVEN,
    ANSWER_STALE, /* the sender's term is out of date (rule R7) */
    ANSWER_NONE
};

enum consensus_phase {
    CONSENSUS_LOADING,  /* entries are being loaded; libraft is not started */
    CONSENSUS_STARTING, /* libraft is started, and consensus_start is still running */
    CONSENSUS_RUNNING   /* consensus_start has returned */
};

struct consensus {
    struct consensus_options opt;
    struct env *env;
    struct wal *wal;
    struct raft raft;
    enum consensus_phase phase;
    struct consensus_delegate *delegate; /* usually NULL */
    bool applying;                       /* driver_apply is running */
    bool unfinished;                     /* on_apply has not finished the entry after `applied` */
    bool halted;                         /* consensus_stop_applying was called */
    bool failed; /* on_fatal was called, and consensus has stopped (rule R11) */
    /* This member is a new leader and has not yet appended the first entry of its term. */
    bool lacks_barrier;
    bool muted;         /* this member became leader in a term that is not yet durable (rule R1) */
    enum answer answer; /* applies to the message being received */
    /* A TimeoutNow message that is deferred until the log is durable. server_id is 0 if there is
     * none. */
    struct raft_message invitation;
    struct entry_cache entry_cache; /* the newest entries, with their proposal contexts */
    size_t waiting_bytes;           /* size of the cached entries that are not yet applied */
    uint64_t applied;
    uint64_t applied_term;
    uint64_t leader_commit; /* the commit index that the leader last announced */
    uint64_t led_term;      /* the latest term known to have had a leader */
    uint64_t transfer_term; /* the latest term started by a leadership transfer */
    /* The last log index at the time when this member became leader. Linearizable reads wait until
     * that index is committed. */
    uint64_t leader_since;
    struct proposal *proposals; /* proposals not yet passed to libraft */
    size_t proposal_n;
    size_t proposal_cap;
    size_t proposal_bytes;
    struct raft_entry *scratch; /* buffer for the entries of one step */
    size_t scratch_cap;
    struct read_index reads;
    struct timer ask_again; /* repeats unanswered ReadIndex requests */
    struct timer overlap;   /* starts a ReadIndex round while others are in progress */
    /* The members according to the state machine. */
    struct consensus_member wanted[CONFIGURATION_SERVERS_MAX];
    size_t wanted_n;         /* 0 until the members are known */
    struct progress **peers; /* one for each peer, unordered */
    size_t peer_n;
    size_t peer_cap;
    struct timer timeout;
    struct timer slow_sync;  /* fires when the WAL write in progress begins to count as slow */
    uint64_t elected_ms;     /* when this member last became leader */
    uint64_t next_answer_ns; /* contact.c sends no response before this time */
    struct election election;
    struct traffic traffic;
    bool (*can_relay)(void *arg, uint64_t peer); /* see relay.h; usually NULL */
};

/* Pass one event to libraft and carry out the resulting update, in the order that rule R1
 * requires. */
void driver_step(struct consensus *q, struct raft_event *event);

/* Pass a message to libraft. */
void driver_receive(struct consensus *q, struct raft_message *m, enum answer answer);

/* Check that this member can apply an entry that came from a peer or from the WAL at startup. An
 * entry that cannot be applied would stop every member that has it in its log. The text in err
 * begins with a verb, because the caller prints it after words such as "entry 12 ". */
MUST_USE enum rc driver_check(const struct consensus *q, enum wal_entry_kind kind,
                              struct slice body, struct err *err);

/* Append an entry to the entry cache and to the WAL. Takes ownership of *body. */
void driver_append(struct consensus *q, enum wal_entry_kind kind, uint64_t term, struct buf *body,
                   void *ctx);

/* Append a new entry as the leader. Takes ownership of *body. */
void driver_submit(struct consensus *q, enum wal_entry_kind kind, struct buf *body);

/* Record that the configuration in the cached entry at index is committed, so that libraft never
 * rolls back to an older one. */
void driver_commit_change(struct consensus *q, uint64_t index);

/* Start the election that the leader requested with TimeoutNow, if the whole log is now durable. */
void driver_take_lead(struct consensus *q);

/* Apply the committed entries that rule R3 allows, then complete the reads that
 * waited for them. */
void driver_apply(struct consensus *q);

/* Report a fatal error through on_fatal. Only the first call has an effect. */
void driver_fail(struct consensus *q, const char *what, int raft_code);

/* Store the IDs of the current voters in ids and return their number. */
size_t driver_voters(const struct consensus *q, uint64_t ids[READ_INDEX_VOTERS_MAX]);

/* Return true if this member is the only voter in the latest configuration (rule R8). */
bool driver_sole_voter(const struct consensus *q);

#endif
