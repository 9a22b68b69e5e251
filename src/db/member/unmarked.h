/* unmarked - tracks the range of applied log entries that contain no term mark.
 *
 * moat 0.2 neither writes nor records term marks (db/state/history.h), so an upgraded member may
 * have no mark to compare with another member's. However, if the other member has applied a mark at
 * an index where this log has none, the two histories differ. */
#ifndef MOAT_DB_MEMBER_UNMARKED_H
#define MOAT_DB_MEMBER_UNMARKED_H

#include "db/member/lineage.h"
#include "db/raft/consensus.h"

struct unmarked {     /* {0} means that nothing is known about any entry */
    uint64_t applied; /* index and term of the last entry applied to the database */
    uint64_t applied_term;
    uint64_t first; /* the entries from this index to `applied` have no term mark */
    /* The WAL contains the last applied entry, which proves that the WAL's earlier entries are the
     * ones that were applied to the database. */
    bool proved;
};

/* Return true if the newest entries may have been applied by moat 0.2, which does not record term
 * marks (the random number that each leader logs). */
bool unmarked_is_possible(const struct history *h, uint64_t applied_term);
/* Record one log entry. Call this for the entries up to u->applied, in order. */
void unmarked_load(struct unmarked *u, const struct wal_entry *e);
/* Return true if the other member has applied a term mark (a leader's random number) at an index
 * where this member's log is known to have none. The two histories then differ. */
bool unmarked_contradicts(const struct unmarked *u, const struct lineage *other);

#endif
