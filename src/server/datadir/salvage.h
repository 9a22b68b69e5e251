/* salvage - makes the intact rows of a damaged database consistent, so that they can be restored,
 * and reports what is lost (`snapshot restore --salvage`). */
#ifndef MOAT_SERVER_DATADIR_SALVAGE_H
#define MOAT_SERVER_DATADIR_SALVAGE_H

#include "core/base/buf.h"
#include "db/lmdb/remains.h"
#include "db/snapshot/import.h"

/* Write all rows except the revisions to the empty storage `to`, and append lines for the operator
 * to `report`. *keys gets the revisions, and is valid as long as r. */
MUST_USE enum rc salvage_rows(struct remains *r, struct rng *rng, struct storage *to,
                              struct import_keys *keys, struct buf *report);

#endif
