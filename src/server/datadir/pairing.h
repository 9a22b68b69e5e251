/* pairing - makes sure that the store and the log come from the same data directory.
 *
 * Member and cluster IDs are not enough, because servers with the same flags have the same IDs. So
 * the store and the log directory also share a random number (docs/internals/formats/store.md). If
 * either lacks the number, as after an upgrade or a restore, it takes the other's. */
#ifndef MOAT_SERVER_DATADIR_PAIRING_H
#define MOAT_SERVER_DATADIR_PAIRING_H

#include "core/env/env.h"
#include "db/mvcc/storage.h"
#include "server/datadir/datadir.h"

/* Call before the log is opened, while nothing else uses the storage. RC_FOREIGN: the log belongs
 * to another store. *out is the number for pairing_mark_log. */
MUST_USE enum rc pairing_check(struct env *env, const struct datadir *dir, struct storage *storage,
                               uint64_t *out, struct err *err);
/* Call after the log was opened. A failure, such as a full disk, only leaves the log unmarked. */
void pairing_mark_log(struct env *env, const struct datadir *dir, uint64_t number);

#endif
