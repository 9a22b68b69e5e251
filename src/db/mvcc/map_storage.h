/* map_storage - an in-memory implementation of db/mvcc/storage.h, for the simulator and tests.
 *
 * Each commit creates an immutable image of all tables, which shares unchanged parts with the
 * previous image. Three images are kept: the event loop's view, the last commit, and the state that
 * a power loss may fall back to. Until a sync, that state is the commit before the last one, as
 * with LMDB's MDB_NOMETASYNC.
 *
 * Errors match those of src/db/lmdb. Appending a pair that already exists with the same value
 * succeeds. Appending any other key that is not the greatest returns RC_CORRUPT. After a commit
 * fails with anything but RC_NO_SPACE, every commit and sync returns RC_IO. The implementation is
 * single-threaded and deterministic. */
#ifndef MOAT_DB_MVCC_MAP_STORAGE_H
#define MOAT_DB_MVCC_MAP_STORAGE_H

#include "core/base/cc.h"
#include "db/mvcc/storage.h"

/* Create an empty storage without a size limit. Free it with storage_close. */
MUST_USE struct storage *map_storage_new(void);

/* Create a new storage with the contents of the last commit in s. */
MUST_USE struct storage *map_storage_copy(struct storage *s);

/* Take a reference, which an additional storage_close releases. This lets a storage outlive the
 * server that closes it. */
void map_storage_hold(struct storage *s);

/* Simulate a restart. If undo_last is true, also simulate a power loss, which undoes the last
 * commit unless it has been synced. The event loop's view then shows what remains. Other open views
 * stay valid until they are closed. A report of damage is forgotten. */
void map_storage_power_loss(struct storage *s, bool undo_last);

/* Set the size of the simulated disk. A commit that increases the usage to more than `bytes`
 * returns RC_NO_SPACE. */
void map_storage_set_capacity(struct storage *s, uint64_t bytes);

/* Set the value that storage_stats reports as room_low, to simulate a nearly full disk. */
void map_storage_set_low(struct storage *s, bool low);

/* Simulate a small page cache: get_cached and scan_cached evict each row that they visit with this
 * probability, in parts per million. They return RC_AGAIN for an evicted row until it has been read
 * in another way. */
void map_storage_set_eviction(struct storage *s, uint32_t ppm, uint64_t seed);
/* Evict all rows now. */
void map_storage_evict(struct storage *s);
/* Return the number of evicted rows that get and scan have read, which would block the loop. */
uint64_t map_storage_blocked(struct storage *s);

/* Make the next non-empty commit fail with rc without changing anything. */
void map_storage_fail_commit(struct storage *s, enum rc rc);

#endif
