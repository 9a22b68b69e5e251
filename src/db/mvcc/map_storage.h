/* map_storage - a storage in memory, for the simulator and for tests.
 *
 * Each commit makes a new image of all tables that shares unchanged parts with the one before; an
 * image never changes. Three images matter: the loop's view (which moves in refresh), the last
 * commit, and the one that a power loss may fall back to. That is the last commit but one, until
 * sync or the next commit (as with LMDB's MDB_NOMETASYNC).
 *
 * It follows src/db/lmdb in details, too. Appending a pair that exists in exactly this form
 * succeeds; appending any other key that is not the greatest gives RC_CORRUPT. After any failed
 * commit except RC_NO_SPACE, every commit and sync gives RC_IO. Everything happens on one thread
 * and is repeatable. */
#ifndef MOAT_DB_MVCC_MAP_STORAGE_H
#define MOAT_DB_MVCC_MAP_STORAGE_H

#include "core/base/cc.h"
#include "db/mvcc/storage.h"

/* Empty, without a limit. storage_close frees it. */
MUST_USE struct storage *map_storage_new(void);

/* Another storage, with what the last commit has left in s. */
MUST_USE struct storage *map_storage_copy(struct storage *s);

/* Require one more storage_close: for a storage that outlives the server that closes it. */
void map_storage_hold(struct storage *s);

/* Simulate a restart, with or without a loss of power: the last commit is undone if undo_last is
 * set and nothing has made it durable. The loop's view shows what remains. Open views stay valid
 * until closed. */
void map_storage_power_loss(struct storage *s, bool undo_last);

/* A commit that would use more than this, and more than is used already, gives RC_NO_SPACE. */
void map_storage_set_capacity(struct storage *s, uint64_t bytes);

/* Set what stats report as room_low: the disk is about to be full. */
void map_storage_set_low(struct storage *s, bool low);

/* Let the next non-empty commit fail with rc and change nothing. */
void map_storage_fail_commit(struct storage *s, enum rc rc);

#endif
