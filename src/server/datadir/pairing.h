/* pairing - verifies that the database and the WAL come from the same data directory.
 *
 * Member and cluster IDs are not enough, because servers with the same flags have the same IDs. The
 * database and the WAL directory therefore also share a random number
 * (docs/internals/formats/store.md). If one of them lacks the number, as after an upgrade or a
 * restore, it gets the number of the other. */
#ifndef MOAT_SERVER_DATADIR_PAIRING_H
#define MOAT_SERVER_DATADIR_PAIRING_H

#include "core/env/env.h"
#include "db/mvcc/storage.h"
#include "server/datadir/datadir.h"

/* Verify that the WAL belongs to this database; returns RC_FOREIGN if it does not. *out receives
 * the number to pass to pairing_mark_log. Call it before the WAL is opened, while nothing else uses
 * the storage. */
MUST_USE enum rc pairing_check(struct env *env, const struct datadir *dir, struct storage *storage,
                               uint64_t *out, struct err *err);
/* Write the random number that pairs the WAL with its database into the WAL directory, after the
 * WAL has been opened. After a failure, such as a full disk, the WAL only lacks the number. */
void pairing_mark_log(struct env *env, const struct datadir *dir, uint64_t number);

#endif
