/* prune - deletes the objects that no restore within the retention period needs.
 *
 * In each timeline, prune keeps the newest intact base that is older than the retention period, and
 * everything after it. It verifies all bytes of that base before it deletes anything older. Prune
 * may be interrupted at any point, and may run beside a writer or another prune. */
#ifndef MOAT_BACKUP_PRUNE_PRUNE_H
#define MOAT_BACKUP_PRUNE_PRUNE_H

#include "backup/catalog/catalog.h"

/* Parts without a manifest are deleted after this time, because an upload may be in progress. */
#define BACKUP_PRUNE_UPLOAD_MS (24LL * 3600 * 1000)
/* The retention period ends at most this long after the backup's newest object, so that a clock
 * that is far ahead cannot make the whole history look obsolete. */
#define BACKUP_PRUNE_IDLE_MS (24LL * 3600 * 1000)

struct backup_prune_options {
    int64_t now_ms;
    int64_t keep_ms;
    bool dry_run; /* verify and count, but delete nothing */
    /* Optional. Called before each object is deleted, also in a dry run. A result other than RC_OK
     * ends the prune with that result. */
    enum rc (*deleting)(void *arg, const char *name, uint64_t size);
    void *arg;
};

/* What was deleted, or would be in a dry run. */
struct backup_prune_result {
    uint64_t objects;
    uint64_t bytes;
    uint64_t bases;
    int64_t period_end_ms; /* now_ms, unless BACKUP_PRUNE_IDLE_MS has limited it */
};

/* Blocks. *out is set even on failure. Damaged objects that prune noticed are in the catalog's
 * problems. Afterwards the catalog treats the deleted objects as rejected, but not as problems, so
 * it can still be summarized. */
MUST_USE enum rc backup_prune(struct backup_catalog *c, const struct backup_prune_options *opt,
                              struct backup_prune_result *out, struct err *err);

#endif
