/* image - reads the database file as of one commit, in order to send it to another member.
 *
 * Nothing is copied, because LMDB does not modify a commit's pages while it has a reader. An image
 * therefore opens at once, and returns the same bytes for as long as it is open. Meanwhile, later
 * commits cannot reuse the pages that they free, so the file grows.
 *
 * Free pages read as zeros. Any thread may call these functions, one call at a time. image_open and
 * image_read block. */
#ifndef MOAT_DB_LMDB_IMAGE_H
#define MOAT_DB_LMDB_IMAGE_H

#include "db/mvcc/storage.h"

struct image;

/* Open an image (a read-only view of the file's bytes) of the last commit. `storage` must come from
 * store_open. Close the image before closing the storage. */
MUST_USE enum rc image_open(struct storage *storage, struct image **out, uint64_t *size);
void image_close(struct image *image); /* accepts NULL */

/* Verify about `bytes` more bytes of the image, as storage_ops.check_step does. */
MUST_USE enum rc image_verify(struct image *image, size_t bytes);

/* Read n bytes at offset `at`, which must lie within the image. This function and image_open return
 * RC_NO_SPACE if the disk is nearly full and the store needs to reuse the image's pages. */
MUST_USE enum rc image_read(struct image *image, uint64_t at, size_t n, uint8_t *out);

#endif
