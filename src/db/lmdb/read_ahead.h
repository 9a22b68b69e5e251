/* read_ahead - asks the kernel for exactly the pages that a worker thread is about to read.
 *
 * A page fault in the map reads only one page (MDB_NORDAHEAD), because neighboring pages of the
 * file are often unrelated. Requesting the right pages together lets the disk read them in
 * parallel, and in large requests where they are adjacent. These functions block, and ignore
 * damage, which the read itself will report. */
#ifndef MOAT_DB_LMDB_READ_AHEAD_H
#define MOAT_DB_LMDB_READ_AHEAD_H

#include "db/lmdb/btree.h"

/* How far a scan reads ahead by default, in bytes of leaf pages and in bytes of values. */
#define READ_AHEAD_BYTES (1u << 20)

/* Request `ahead` bytes of the rows that begin at `from`, and as many of their large values if
 * `values` is set. fd is the tree's file. Returns the number of rows after which the scan should
 * call it again. */
size_t read_ahead_scan(const struct btree *t, int fd, struct slice from, size_t ahead, bool values);

/* Read the rows with these keys into memory, and wait for them. */
void read_ahead_keys(const struct btree *t, int fd, const struct slice *keys, size_t n);

#endif
