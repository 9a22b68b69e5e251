/* tables - the tables of the database, and the handling of files with missing or unknown tables. */
#ifndef MOAT_DB_LMDB_TABLES_H
#define MOAT_DB_LMDB_TABLES_H

#include "db/lmdb/impl.h"

/* The table that records the IDs of the cluster and member that the database file belongs to. The
 * table is outside the storage interface, so that no applied log entry can change the IDs. */
#define TABLE_OWN "file"

/* For each table, the lowest file format version in which the table may have rows. 0 means every
 * version. */
extern const uint32_t store_table_formats[TABLE_COUNT];

/* Open the tables of a file with the given format. A missing table is created if it belongs to a
 * later format; otherwise the file is corrupt. An unknown table is accepted only if it is empty. */
MUST_USE enum rc tables_open(struct store *s, MDB_txn *txn, uint32_t format, struct err *err);

#endif
