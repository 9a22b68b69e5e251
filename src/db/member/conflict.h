/* conflict - isolates members whose histories differ, and stops a member that has lost data.
 *
 * Members exchange lineage reports (lineage.h). Messages from a member that has a different history
 * or has lost data are ignored. A member that learns that it has lost data records the fact, stops,
 * and refuses to start again. Neither member changes or deletes its data.
 * docs/reference/operations.md lists the cases that cannot be detected. */
#ifndef MOAT_DB_MEMBER_CONFLICT_H
#define MOAT_DB_MEMBER_CONFLICT_H

#include "db/member/member.h"

#define CONFLICT_REPORT_MS 1000u /* interval between lineage reports to each member */
/* Minimum interval between writes of the runs file when only a sighting's index has grown. */
#define CONFLICT_SAVE_MS 10000u
/* A member with a different history is considered gone after this long without a report. */
#define CONFLICT_SILENT_MS 5000u
/* Time that a member that has lost data gets to notify the others before it stops. */
#define CONFLICT_STOP_MS 2000u

/* The first peer protocol version that has lineage reports. */
#define MEMBER_PROTOCOL_LINEAGE 2u

/* Return a message with the cause and the fix if a conflict prevents this member from serving
 * clients and reporting itself healthy. Otherwise return "". */
const char *member_conflict(const struct member *m);
/* Like member_conflict, but also report a conflict that this member can tolerate because a quorum
 * shares its history. */
const char *member_warning(const struct member *m);

/* member_prove_history returns three random numbers that only members with this history know: the
 * first term mark, the newest term mark, and the mark of the first feature level raise. A missing
 * mark is 0. */
#define MEMBER_PROOF_MARKS 3u
void member_prove_history(const struct member *m, uint64_t out[MEMBER_PROOF_MARKS]);
/* Return true if this member knows one of the marks from another member's member_prove_history. */
bool member_shares_history(const struct member *m, const uint64_t marks[MEMBER_PROOF_MARKS]);

/* Return true if the witness has durably recorded the other member's current run (runs.h). */
bool member_has_seen(const struct member *witness, const struct member *other);

/* ---- Private to this folder ---- */

struct conflict;

/* Create the conflict detector. Call this after the database is loaded and before the log is
 * applied. */
struct conflict *conflict_new(struct member *m, bool restored,
                              void (*stop)(struct member *m, enum rc rc, const char *sentence));
/* Return true if term marks may be missing, so that the already applied log entries should be
 * scanned (unmarked.h). */
bool conflict_lacks_marks(const struct conflict *c, uint64_t applied_term);
/* Start conflict detection after the log is applied. Fails if this member is known to have lost
 * data. */
MUST_USE enum rc conflict_start(struct conflict *c, struct err *err);
/* Save unsaved sightings. Call this at a clean shutdown. */
void conflict_flush(struct conflict *c);
/* To shut down, call conflict_halt, close the WAL, and then call conflict_free. Both accept
 * NULL. */
void conflict_halt(struct conflict *c);
void conflict_free(struct conflict *c);

void conflict_applied(struct conflict *c, const struct wal_entry *e);
void conflict_marked(struct conflict *c); /* implements consensus_options.on_mark */
void conflict_found(struct conflict *c, uint64_t id, enum consensus_conflict kind);

void conflict_connected(struct conflict *c, uint64_t to, bool up);
void conflict_accepted(struct conflict *c, uint64_t from);
MUST_USE enum rc conflict_receive(struct conflict *c, uint64_t from, struct slice body);
/* Return true if messages from member `from` may be processed. */
bool conflict_admits(const struct conflict *c, uint64_t from);

#endif
