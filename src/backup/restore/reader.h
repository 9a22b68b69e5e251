/* reader - what everything that decrypts a backup needs: its catalog, its keys and scratch space.
 *
 * All calls in this folder block, print nothing, and are made by one thread. An object that proves
 * damaged is rejected in the catalog; callers show catalog->problems as warnings. */
#ifndef MOAT_BACKUP_RESTORE_READER_H
#define MOAT_BACKUP_RESTORE_READER_H

#include "backup/catalog/plan.h"
#include "backup/seal/keys.h"

struct backup_reader { /* {0} is valid for backup_reader_close; must not be moved */
    /* Set by the caller before backup_reader_open, and borrowed. */
    struct backup_store *store;
    const struct backup_keys *keys; /* with an identity, unless the backup is in plaintext */
    const char *scratch_dir;        /* for decrypted data; NULL selects $TMPDIR or /var/tmp */
    /* Optional. `what` is a constant phrase, whose address changes when a new phase begins. `unit`
     * is a plural, or NULL for bytes. `total` is 0 if it is unknown. */
    void (*progress)(void *arg, const char *what, const char *unit, uint64_t done, uint64_t total);
    void *arg;
    int64_t accept_before_ms; /* both as in struct backup_catalog_options */
    bool accept_compacted;

    struct backup_catalog *catalog; /* set by backup_reader_open */
    /* After RC_NOT_FOUND, the revision that the message offers instead; or {0}. */
    struct backup_target offer;
    uint64_t warned; /* problems of the catalog that the caller has shown, or need not show */
};

/* List the backup. Call backup_reader_close in either case. */
MUST_USE enum rc backup_reader_open(struct backup_reader *r, struct err *err);
void backup_reader_close(struct backup_reader *r);

/* Like backup_target_find. But if a damaged object may have held a later answer to the request, the
 * result is RC_NOT_FOUND instead of the answer that the intact objects give. */
MUST_USE enum rc backup_reader_find(struct backup_reader *r, struct backup_request request,
                                    struct backup_target *out, struct err *err);

/* Call r->progress if it is set. */
void backup_reader_report(const struct backup_reader *r, const char *what, const char *unit,
                          uint64_t done, uint64_t total);

/* Describe a failure to unseal or parse an object. Returns RC_FOREIGN if rc is RC_FOREIGN, and
 * otherwise RC_CORRUPT. */
enum rc backup_reader_explain(const char *name, enum rc rc, const struct err *why, struct err *err);

#endif
