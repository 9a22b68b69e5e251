/* base_parts - turns a snapshot into the objects of a base: checks its SHA-256 trailer, seals it,
 * and stores it in parts, with memory for one part. The functions that take a store are jobs for a
 * lane (backup/writer/lane.h); their `arg` is the struct base_parts. */
#ifndef MOAT_BACKUP_WRITER_BASE_PARTS_H
#define MOAT_BACKUP_WRITER_BASE_PARTS_H

#include "backup/format/manifest.h"
#include "backup/store/store.h"

struct base_parts {
    struct backup_manifest manifest;
    /* The next bytes of the snapshot. If `last` is set, they include the whole trailer; otherwise
     * they include none of it. */
    struct buf input;
    bool last;
    /* Private. */
    const struct backup_keys *keys;
    struct digest *hash;
    struct sealer *sealer;
    struct buf sealed;
};

/* header is the manifest's, without the sizes. keys are borrowed. */
void base_parts_init(struct base_parts *p, const struct backup_header *header,
                     const struct backup_keys *keys);
void base_parts_fini(struct base_parts *p);

/* Consume p->input, and store each part that is complete. Returns RC_CORRUPT if the trailer does
 * not match. After a failure, only base_parts_discard may follow. */
MUST_USE enum rc base_parts_add(void *arg, struct backup_store *store, struct err *err);
/* Store the manifest, which makes the base usable. May be repeated after a failure. */
MUST_USE enum rc base_parts_commit(void *arg, struct backup_store *store, struct err *err);
/* Delete the stored parts. Must not follow base_parts_commit, even if that failed. */
MUST_USE enum rc base_parts_discard(void *arg, struct backup_store *store, struct err *err);

#endif
