/* conflict - keeps members apart that have different histories, and stops one that has lost data.
 *
 * Members exchange their lineage (lineage.h). Nothing that another member sends has any effect
 * while that member has a different history or has lost data. A member that learns of its own loss
 * records the fact, stops, and does not start again. Neither side changes or deletes its data.
 * docs/reference/operations.md states what this cannot detect. */
#ifndef MOAT_DB_MEMBER_CONFLICT_H
#define MOAT_DB_MEMBER_CONFLICT_H

#include "db/member/member.h"

#define CONFLICT_REPORT_MS 1000u  /* between two reports to each member */
#define CONFLICT_SAVE_MS   10000u /* between two writes of sightings whose index alone has grown */
#define CONFLICT_SILENT_MS 5000u  /* after that, a member with another history counts as gone */
#define CONFLICT_STOP_MS   2000u  /* a member that has lost data has this long to tell the others */

#define MEMBER_PROTOCOL_LINEAGE 2u /* the first version of the peer protocol with reports */

/* Why this member must not serve clients or report that it is healthy, and what to do; else "". */
const char *member_conflict(const struct member *m);
/* The same, and also a conflict that this member can outlast because a quorum shares its history.
 */
const char *member_warning(const struct member *m);

/* Random numbers that only members of this history have: its first mark, its newest one, and that
 * of its raise. 0: there is none. */
#define MEMBER_PROOF_MARKS 3u
void member_prove_history(const struct member *m, uint64_t out[MEMBER_PROOF_MARKS]);
/* Does this member know one of them? */
bool member_shares_history(const struct member *m, const uint64_t marks[MEMBER_PROOF_MARKS]);

/* Has the witness durably recorded the current run of the other member? */
bool member_has_seen(const struct member *witness, const struct member *other);

/* ---- For the files of this folder ---- */

struct conflict;

/* After the state is loaded, and before the log is applied. */
struct conflict *conflict_new(struct member *m, bool restored,
                              void (*stop)(struct member *m, enum rc rc, const char *sentence));
/* Is it worth reading the applied entries of the log (unmarked.h)? */
bool conflict_lacks_marks(const struct conflict *c, uint64_t applied_term);
/* After the log is applied. Refuses a member that is known to have lost data. */
MUST_USE enum rc conflict_start(struct conflict *c, struct err *err);
void conflict_flush(struct conflict *c); /* at a clean stop */
/* First conflict_halt, then close the log, then conflict_free. Both accept NULL. */
void conflict_halt(struct conflict *c);
void conflict_free(struct conflict *c);

void conflict_applied(struct conflict *c, const struct wal_entry *e);
void conflict_marked(struct conflict *c); /* consensus_options.on_mark */
void conflict_found(struct conflict *c, uint64_t id, enum consensus_conflict kind);

void conflict_connected(struct conflict *c, uint64_t to, bool up);
void conflict_accepted(struct conflict *c, uint64_t from);
MUST_USE enum rc conflict_receive(struct conflict *c, uint64_t from, struct slice body);
/* May a message of that member take effect? */
bool conflict_admits(const struct conflict *c, uint64_t from);

#endif
