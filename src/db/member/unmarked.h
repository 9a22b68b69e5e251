/* unmarked - the applied entries of which the log shows that none has a mark.
 *
 * moat 0.2 neither writes nor records marks (db/state/history.h), so an upgraded member may have no
 * mark to compare with those of another member. But if that member has applied a mark at an index
 * where this log has none, the two have different histories. */
#ifndef MOAT_DB_MEMBER_UNMARKED_H
#define MOAT_DB_MEMBER_UNMARKED_H

#include "db/member/lineage.h"
#include "db/raft/consensus.h"

struct unmarked {     /* {0}: no entries are known */
    uint64_t applied; /* index and term of the stored state */
    uint64_t applied_term;
    uint64_t first; /* the entries from here to applied have no mark */
    bool proved;    /* the log has the entry that was applied last, and so all before it */
};

/* Has a release without marks applied the newest entries? */
bool unmarked_is_possible(const struct history *h, uint64_t applied_term);
/* Pass the entries of the log up to u->applied, in order. */
void unmarked_load(struct unmarked *u, const struct wal_entry *e);
/* Has the other member applied a mark among those entries? */
bool unmarked_contradicts(const struct unmarked *u, const struct lineage *other);

#endif
