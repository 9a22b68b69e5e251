/* image - the file of an open store as one commit has left it, for another member.
 *
 * Nothing is copied: LMDB does not touch the pages of a commit while somebody reads it. So an image
 * is there at once, and gives the same bytes for as long as it is open. The price is that later
 * commits cannot use again the pages that they free, and the file grows by those.
 *
 * Free pages read as zeros. Calls may come from any thread, one at a time; open and read block. */
#ifndef MOAT_DB_LMDB_IMAGE_H
#define MOAT_DB_LMDB_IMAGE_H

#include "db/mvcc/storage.h"

struct image;

/* Of the last commit, in a storage that store_open made. Close it before that storage. */
MUST_USE enum rc image_open(struct storage *storage, struct image **out, uint64_t *size);
void image_close(struct image *image); /* NULL is fine */

/* n bytes within its size. RC_NO_SPACE, also from open: the disk is nearly full, and the store
 * needs its pages back. */
MUST_USE enum rc image_read(struct image *image, uint64_t at, size_t n, uint8_t *out);

#endif
