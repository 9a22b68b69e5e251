/* follow - keeps an imported snapshot up to date by applying watch events from the server that it
 * came from. The stored revisions and bytes are the same as the state machine would write.
 *
 * There is no WAL, so only flushed changes are kept. A server refuses to start on the data until
 * the leases have been stored too (follow_leases). */
#ifndef MOAT_DB_SNAPSHOT_FOLLOW_H
#define MOAT_DB_SNAPSHOT_FOLLOW_H

#include "core/base/err.h"
#include "core/env/env.h"
#include "db/mvcc/storage.h"
#include "wire/etcd.h"

#define FOLLOW_FLUSH_OPS   10000u      /* flush after this many changes */
#define FOLLOW_FLUSH_BYTES (16u << 20) /* flush after this many bytes of changes */

struct follow;

/* Load the key space from storage. On failure, err has a message. */
MUST_USE enum rc follow_open(struct env *env, struct storage *storage, struct follow **out,
                             struct err *err);
/* Free f, discarding the changes that are not flushed. Accepts NULL. */
void follow_close(struct follow *f);

int64_t follow_revision(const struct follow *f);

/* Apply the events of whole, consecutive revisions. Revisions that are received again after a lost
 * connection are skipped. Returns RC_CORRUPT if the events contradict the stored keys. */
MUST_USE enum rc follow_apply(struct follow *f, const struct pb_event *events, size_t n,
                              struct err *err);

/* Replace all leases in the imported data. A lease that was in the snapshot keeps its owner. A
 * server refuses to start on the imported data until this has been done. */
MUST_USE enum rc follow_leases(struct follow *f, const struct pb_lease *leases, size_t n,
                               struct err *err);

MUST_USE enum rc follow_flush(struct follow *f, struct err *err);

#endif
