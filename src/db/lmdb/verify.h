/* verify - verifies one commit of a database file without LMDB: the header pages, the structure and
 * totals of every tree, every row's checksum, and that each page is either used once or free.
 *
 * All functions block. A verification needs one bit of memory for each page. */
#ifndef MOAT_DB_LMDB_VERIFY_H
#define MOAT_DB_LMDB_VERIFY_H

#include "db/lmdb/tables.h"

/* Verify a file that LMDB has not opened. Unless `all` is set, the values in table `key` are not
 * verified, and neither is its structure if the table is large. path is used only in messages.
 * Fails with RC_FOREIGN, RC_VERSION, RC_CORRUPT or the error of a failed read. */
MUST_USE enum rc verify_file(int fd, const char *path, bool all, struct err *err);

/* Begin to verify the commit of a view, through the page cache. Close the view afterwards. */
MUST_USE enum rc verify_view(struct storage_view *view, struct storage_check **out);

/* The storage operations check_open, check_step and check_close. verify_step returns RC_NO_SPACE if
 * the disk is nearly full and the store needs to reuse pages. verify_close accepts NULL. */
MUST_USE enum rc verify_open(struct storage *storage, struct storage_check **out);
MUST_USE enum rc verify_step(struct storage_check *c, size_t bytes);
void verify_close(struct storage_check *c);

#endif
