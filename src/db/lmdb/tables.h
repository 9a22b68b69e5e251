/* tables - the tables of the database, and the handling of files with missing or unknown tables. */
#ifndef MOAT_DB_LMDB_TABLES_H
#define MOAT_DB_LMDB_TABLES_H

#include "db/lmdb/impl.h"

/* The table that records the file's owner. It is outside the storage interface, so that no applied
 * log entry can change the owner. */
#define TABLE_OWN "file"

/* For each table, the first file format in which it may have rows. 0 means every format. */
extern const uint32_t store_table_formats[TABLE_COUNT];

/* Open the tables of a file with the given format. A missing table is created if it belongs to a
 * later format; otherwise the file is corrupt. An unknown table is accepted only if it is empty. */
MUST_USE enum rc tables_open(struct store *s, MDB_txn *txn, uint32_t format, struct err *err);

#endif
