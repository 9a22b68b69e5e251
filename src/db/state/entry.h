/* entry - checks that this version of the program can apply a log entry.
 *
 * Every entry that comes from a peer or from the WAL at startup is checked before state_apply,
 * which cannot reject an entry. An entry that any member cannot apply must never enter the log. A
 * new kind of entry is therefore proposed only when the cluster has reached its feature level
 * (db/state/level.h). */
#ifndef MOAT_DB_STATE_ENTRY_H
#define MOAT_DB_STATE_ENTRY_H

#include "core/base/err.h"
#include "db/state/level.h"

/* Check that a member that supports feature levels up to `level` can apply a command. The text in
 * err begins with a verb, because the caller prints it after words such as "entry 12 ". */
MUST_USE enum rc entry_check(struct slice body, unsigned level, struct err *err);

/* Return true if a command changes only keys, leases, alarms or login tokens, and not members,
 * permissions, limits or the feature level. */
bool entry_changes_only_data(struct slice body);

/* Return the message of a kind of entry, or NULL if the kind is unknown or not protobuf. */
const struct wire_message *entry_message(uint32_t field);

/* Return the feature level that a kind of entry (RAFT_REQUEST_*) requires. */
unsigned entry_level(uint32_t field);

/* Return the feature level to which a command raises the cluster, or 0 if the command is not a
 * raise. */
unsigned entry_raises_to(struct slice body);

#endif
