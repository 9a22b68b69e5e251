/* apply - writes the keys of an undo plan to the cluster.
 *
 * Each put is guarded by the key's mod revision from the plan, so a value that the user has not
 * been shown is never overwritten. The puts are sent in transactions. A transaction that is refused
 * is split in two, until the keys that cause the refusal are found. */
#ifndef MOAT_BACKUP_UNDO_APPLY_H
#define MOAT_BACKUP_UNDO_APPLY_H

#include "backup/undo/plan.h"

#define UNDO_TXN_KEYS  128u          /* the default of --max-txn-ops */
#define UNDO_TXN_BYTES (1024u << 10) /* below the default of --max-request-bytes */

/* Write the pending changes, and set their states. Of opt, only the progress callback is used. On
 * failure, the keys of the last transaction remain UNDO_PENDING, although the cluster may have
 * written them if the call timed out. */
MUST_USE enum rc undo_apply(struct calls *c, struct undo_plan *p, const struct undo_options *opt,
                            struct err *err);

#endif
