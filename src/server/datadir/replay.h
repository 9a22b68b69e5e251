/* replay - applies the intact entries of a WAL to a copy of a database that may have lost rows, and
 * reports each entry whose result may differ from the one that its client saw.
 *
 * An entry that reads a key that is known to be lost is dropped, and the keys that it may have
 * written count as lost too. If anything else was lost, each entry that depends on earlier data is
 * applied and reported as doubtful. */
#ifndef MOAT_SERVER_DATADIR_REPLAY_H
#define MOAT_SERVER_DATADIR_REPLAY_H

#include "db/authz/range_set.h"
#include "db/mvcc/storage.h"
#include "server/datadir/wal_remains.h"

/* A lost revision is filled with a deletion of this key, because revisions must be consecutive. */
#define REPLAY_FILLER_KEY "\0moat: lost revision"

struct replay_losses {
    bool any;              /* the current data may differ from what the server had */
    struct range_set keys; /* the keys that are known to differ */
};

/* Apply the entries, which must continue the storage's log, and append lines to `report`. The
 * function adds to `losses`. */
MUST_USE enum rc replay_entries(struct env *env, struct storage *storage,
                                const struct wal_remains *wal, struct replay_losses *losses,
                                struct buf *report, struct err *err);

/* Report all entries as lost, for a WAL that cannot be applied. */
void replay_report_lost(const struct wal_remains *wal, struct buf *report);

#endif
