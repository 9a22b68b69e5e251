/* driver - what the files of this folder share; not for others.
 *
 * struct quorum owns the core (struct raft), the tail of the log that is not applied yet, and the
 * proposals the core has not seen yet. The core itself stores only (index, term) pairs. */
#ifndef MOAT_DB_RAFT_DRIVER_H
#define MOAT_DB_RAFT_DRIVER_H

#include "db/raft/configuration.h"
#include "db/raft/consensus.h"
#include "db/raft/entry_cache.h"
#include "db/raft/traffic.h"

#include <raft.h>

/* Later versions change who owns an entry's memory; earlier ones lose data. */
_Static_assert(RAFT_VERSION_NUMBER == 2201, "the driver fits libraft 0.22.1 only");

struct progress;

struct proposal {
    struct buf body;
    void *ctx;
    uint64_t term; /* when it was proposed */
};

/* What becomes of the core's answer to an append. */
enum answer {
    ANSWER_GIVEN,
    ANSWER_STALE, /* R7 */
    ANSWER_NONE
};

struct consensus {
    struct consensus_options opt;
    struct env *env;
    struct wal *wal;
    struct raft raft;
    bool started;
    bool ready;                     /* consensus_start has returned */
    bool applying;                  /* in driver_apply */
    bool unfinished;                /* on_apply wants another turn for the entry after `applied` */
    bool failed;                    /* R11: on_fatal was called, nothing runs any more */
    bool lacks_barrier;             /* a new leader: its first entry is still to be made */
    enum answer answer;             /* while a message is received */
    struct raft_message invitation; /* to lead, once the log is on disk; server_id 0: none */
    struct entry_cache entry_cache; /* entries up to the last, with their contexts */
    size_t waiting_bytes;           /* of those not applied yet */
    uint64_t applied;
    uint64_t applied_term;
    uint64_t led_term;      /* in which a leader was last heard of */
    uint64_t transfer_term; /* the latest whose election was asked for by a leader */
    uint64_t leader_since;  /* last index when we became leader: reads wait until it is committed */
    struct proposal *proposals; /* not yet submitted */
    size_t proposal_n;
    size_t proposal_cap;
    size_t proposal_bytes;
    struct raft_entry *scratch; /* for one step's entries */
    size_t scratch_cap;
    struct read_index reads;
    struct timer ask_again; /* runs while they wait for an answer */
    struct consensus_member
        wanted[CONFIGURATION_SERVERS_MAX]; /* the members according to the state */
    size_t wanted_n;                       /* 0: not known yet */
    struct progress **peers;               /* in no order */
    size_t peer_n;
    size_t peer_cap;
    struct timer timeout;
    struct traffic traffic;
};

/* Feed one event to the core and carry out the update, in the order of R1. */
void driver_step(struct consensus *q, struct raft_event *event);

/* Check whether this member can apply an entry that another member, or an earlier run, has written:
 * once in the log, one that cannot be applied would stop every member that has it. err completes
 * "entry 12 ". */
MUST_USE enum rc driver_check(const struct consensus *q, enum wal_entry_kind kind,
                              struct slice body, struct err *err);

/* Take over an entry, behind the last one, into the tail and into the log. */
void driver_append(struct consensus *q, enum wal_entry_kind kind, uint64_t term, struct buf *body,
                   void *ctx);

/* Append an entry as leader; takes *body over. */
void driver_submit(struct consensus *q, enum wal_entry_kind kind, struct buf *body);

/* The configuration that this entry of the tail brings is committed: the core goes back to no older
 * one. */
void driver_commit_change(struct consensus *q, uint64_t index);

/* The log is on disk: take the lead if the leader has asked for it. */
void driver_take_lead(struct consensus *q);

/* A connection has come or gone: reads that wait for an answer ask again. */
void driver_connection_changed(struct consensus *q);

/* Apply the entries that are committed and durable here (R3), then answer reads that waited for
 * them. */
void driver_apply(struct consensus *q);

/* The process must end: report why, once. */
void driver_fail(struct consensus *q, const char *what, int raft_code);

/* The core's voters, for read rounds. */
size_t driver_voters(const struct consensus *q, uint64_t ids[READ_INDEX_VOTERS_MAX]);

/* R8: are we the only voter of the latest configuration? */
bool driver_sole_voter(const struct consensus *q);

#endif
