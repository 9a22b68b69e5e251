/* follow - applies the changes of another server's keys to a storage into which a snapshot of that
 * server was imported: the same revisions and bytes as by the state machine.
 *
 * There is no log: a server can start on what was flushed last, and only once the leases are
 * stored, too. If an import ends before that, servers refuse its data. */
#ifndef MOAT_DB_SNAPSHOT_FOLLOW_H
#define MOAT_DB_SNAPSHOT_FOLLOW_H

#include "core/base/err.h"
#include "core/env/env.h"
#include "db/mvcc/storage.h"
#include "wire/etcd.h"

#define FOLLOW_FLUSH_OPS   10000u      /* changes that are flushed at once; or … */
#define FOLLOW_FLUSH_BYTES (16u << 20) /* … so many bytes of them */

struct follow;

/* Load what is stored. On failure err has a sentence. */
MUST_USE enum rc follow_open(struct env *env, struct storage *storage, struct follow **out,
                             struct err *err);
void follow_close(struct follow *f); /* what is not flushed is lost; NULL is fine */

int64_t follow_revision(const struct follow *f);

/* Apply the events of whole revisions, without a gap. Revisions that come again after a lost
 * connection are skipped. RC_CORRUPT: the events do not fit the stored keys. */
MUST_USE enum rc follow_apply(struct follow *f, const struct pb_event *events, size_t n,
                              struct err *err);

/* Replace all leases. From now on a server may start on the storage. */
MUST_USE enum rc follow_leases(struct follow *f, const struct pb_lease *leases, size_t n,
                               struct err *err);

MUST_USE enum rc follow_flush(struct follow *f, struct err *err);

#endif
