/* cutoff - the record of how far the backup has been pruned, an empty object named pruned/TIME.
 *
 * Without it, the loss of the oldest bases would look like the result of a prune. The record is not
 * signed, because prune needs no signing key. It never affects what is restored or deleted. */
#ifndef MOAT_BACKUP_CATALOG_CUTOFF_H
#define MOAT_BACKUP_CATALOG_CUTOFF_H

#include "backup/store/store.h"

/* Set *cutoff_ms to the latest recorded time, or to 0 if there is none. */
MUST_USE enum rc backup_cutoff_read(struct backup_store *store, int64_t *cutoff_ms,
                                    struct err *err);
/* Replace the record, unless it already has this time or a later one. */
MUST_USE enum rc backup_cutoff_advance(struct backup_store *store, int64_t cutoff_ms,
                                       struct err *err);

#endif
