/* verify - reads many of a catalog's objects in parallel, and rejects those that are damaged.
 *
 * No key that decrypts is needed. Finding damage is not a failure: the functions return RC_OK, and
 * the damage shows in the entries' states and in the catalog's problems. */
#ifndef MOAT_BACKUP_CATALOG_VERIFY_H
#define MOAT_BACKUP_CATALOG_VERIFY_H

#include "backup/catalog/catalog.h"

/* Verify all bytes of these objects. For a manifest, this includes its parts. */
MUST_USE enum rc backup_verify_entries(struct backup_catalog *c, struct backup_entry *const *v,
                                       size_t n, struct err *err);

/* How much backup_verify_newest may read. UINT64_MAX means no limit. */
struct backup_budget {
    uint64_t objects;
    uint64_t bytes;
};

/* Verify the objects of all timelines, newest first, as far as the budget allows. *unread is the
 * number of objects that were left out. */
MUST_USE enum rc backup_verify_newest(struct backup_catalog *c, struct backup_budget budget,
                                      uint64_t *unread, struct err *err);

/* Add a problem for each missing meta object that a restore would need. Only the headers that have
 * been read so far count, so call this after backup_summarize. */
MUST_USE enum rc backup_verify_named_metas(struct backup_catalog *c, struct err *err);

#endif
