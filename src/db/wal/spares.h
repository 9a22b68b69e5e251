/* spares - the preallocated files from which new WAL segments are made.
 *
 * Trimmed segments become spares, because a sync of blocks that were written before needs no change
 * of the file system's metadata. Only the thread that changes the WAL's files may call these
 * functions. */
#ifndef MOAT_DB_WAL_SPARES_H
#define MOAT_DB_WAL_SPARES_H

#include "core/env/env.h"

#define SPARES_MAX 8 /* together, spares take no more space than two of the largest segments */

struct segments;

struct spare {
    struct file *file; /* NULL if the slot is empty */
    uint64_t size;
};

const char *segments_spare_name(size_t slot);
/* Return the first slot that is filled, or the first that is empty; -1 if there is none. */
int segments_spare_slot(const struct segments *s, bool filled);
bool segments_has_spare(const struct segments *s);
/* Return true if a file of this size is worth keeping as a spare. */
bool segments_want_spare(const struct segments *s, uint64_t size);
/* Fill or empty a slot. The caller is responsible for the file that the slot had. */
void segments_set_spare(struct segments *s, int slot, struct spare spare);
/* Make sure that the slot has a spare of at least `size` bytes, by creating or extending the
 * file. */
MUST_USE enum rc segments_make_spare(struct segments *s, int slot, uint64_t size, struct err *err);
/* Ensure that a spare exists for the next segment. On RC_NO_SPACE, nothing has changed. */
MUST_USE enum rc segments_prepare(struct segments *s, struct err *err);
/* While disk space is short, delete the spares that the log does not need. */
MUST_USE enum rc segments_drop_spares(struct segments *s, struct err *err);

#endif
