/* conflict - isolates members whose histories differ, and stops a member that has lost data.
 *
 * Members exchange lineage reports (lineage.h). Messages from a member that has a different history
 * or has lost data are ignored. A member that learns that it has lost data records the fact, stops,
 * and refuses to start again. Neither member changes or deletes its data.
 * docs/reference/operations.md lists the cases that cannot be detected. */
#ifndef MOAT_DB_MEMBER_CONFLICT_H
#define MOAT_DB_MEMBER_CONFLICT_H

#include "db/member/member.h"

/* Interval at which this member sends its history report (lineage.h) to each other member. */
#define CONFLICT_REPORT_MS 1000u
/* Minimum interval between writes of the runs file (runs.h) when the only change is that another
 * member was seen at a higher log index. */
#define CONFLICT_SAVE_MS 10000u
/* A member whose Raft history differs from this member's is considered stopped when it has sent no
 * history report (lineage.h) for this long. */
#define CONFLICT_SILENT_MS 5000u
/* When a member learns that it has lost data, it keeps running for this long, to notify the other
 * members, and then stops. */
#define CONFLICT_STOP_MS 2000u

/* The first peer protocol version in which members exchange history reports (lineage.h). */
#define MEMBER_PROTOCOL_LINEAGE 2u

/* Return a message with the cause and the fix if a conflict prevents this member from serving
 * clients and reporting itself healthy. Otherwise return "". */
const char *member_conflict(const struct member *m);
/* Like member_conflict, but also report a conflict that this member can tolerate because a quorum
 * shares its history. */
const char *member_warning(const struct member *m);
/* Return true if this member knows that it has lost data, or that it is a copy (clone.h). Works
 * after a failed member_open. */
bool member_has_lost_data(const struct member *m);
/* Return true if member `id` has this member's history, but has lost data. It may not know that. */
bool member_peer_has_lost_data(const struct member *m, uint64_t id);

/* member_prove_history returns three random numbers from the Raft log, which only members with the
 * same history know: the number that the first leader logged, the number that the newest leader
 * logged (term marks, db/state/history.h), and the number in the entry that first raised the
 * cluster feature level. A missing number is 0. */
#define MEMBER_PROOF_MARKS 3u
void member_prove_history(const struct member *m, uint64_t out[MEMBER_PROOF_MARKS]);
/* Return true if this member's history contains one of the random numbers that another member got
 * from member_prove_history. */
bool member_shares_history(const struct member *m, const uint64_t marks[MEMBER_PROOF_MARKS]);

/* Return true if member `witness` has recorded on disk that it has seen member `other` since
 * `other` last started (runs.h). */
bool member_has_seen(const struct member *witness, const struct member *other);

/* ---- Private to this folder ---- */

struct conflict;

/* Create the conflict detector. Call this after the database is loaded and before the log is
 * applied. */
struct conflict *conflict_new(struct member *m, bool restored,
                              void (*stop)(struct member *m, enum rc rc, const char *sentence));
/* Return true if some applied entries may lack term marks (the random number that each leader
 * logs), so that the caller should scan the applied log entries (unmarked.h). */
bool conflict_lacks_marks(const struct conflict *c, uint64_t applied_term);
/* Start conflict detection after the log is applied. Fails if this member is known to have lost
 * data. */
MUST_USE enum rc conflict_start(struct conflict *c, struct err *err);
/* Write to disk what this member has last seen of the other members (runs.h), if that is not saved
 * yet. Former members are forgotten. Call this at startup and at a clean shutdown. */
void conflict_flush(struct conflict *c);
/* To shut down, call conflict_halt, close the WAL, and then call conflict_free. Both accept
 * NULL. */
void conflict_halt(struct conflict *c);
void conflict_free(struct conflict *c);

void conflict_applied(struct conflict *c, const struct wal_entry *e);
void conflict_marked(struct conflict *c); /* implements consensus_options.on_mark */
void conflict_found(struct conflict *c, uint64_t id, enum consensus_conflict kind);

/* Send this member's history report to all connected peers. */
void conflict_report(struct conflict *c);
/* Record that another server runs as this member (clone.h), and stop as after a loss of data. */
void conflict_stop_copy(struct conflict *c);

void conflict_connected(struct conflict *c, uint64_t to, bool up);
void conflict_accepted(struct conflict *c, uint64_t from);
MUST_USE enum rc conflict_receive(struct conflict *c, uint64_t from, struct slice body);
/* Return true if messages from member `from` may be processed. */
bool conflict_admits(const struct conflict *c, uint64_t from);

#endif
