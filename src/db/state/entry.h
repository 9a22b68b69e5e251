/* entry - checks that this version can apply a log entry.
 *
 * It is called for every entry that a peer or an earlier run has written, before state_apply, which
 * is too late to refuse anything. An entry that one member cannot apply must not be in the log at
 * all. So a new kind of entry is proposed only from its cluster level on (db/state/level.h). */
#ifndef MOAT_DB_STATE_ENTRY_H
#define MOAT_DB_STATE_ENTRY_H

#include "core/base/err.h"
#include "db/state/level.h"

/* Check the body of a command for a member that supports levels up to `level`. err completes
 * "entry 12 ". */
MUST_USE enum rc entry_check(struct slice body, unsigned level, struct err *err);

/* The cluster level that a kind of entry (RAFT_REQUEST_…) needs. */
unsigned entry_level(uint32_t field);

/* The level that a command raises the cluster to; 0: the command is not a raise. */
unsigned entry_raises_to(struct slice body);

#endif
