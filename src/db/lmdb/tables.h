/* tables - which tables a store has, and what happens when a file has fewer or more of them. */
#ifndef MOAT_DB_LMDB_TABLES_H
#define MOAT_DB_LMDB_TABLES_H

#include "db/lmdb/impl.h"

/* A table outside the storage contract, so that no applied entry can change the file's owner. */
#define TABLE_OWN "file"

/* The first format in which a table may have rows; 0: every format. */
extern const uint32_t store_table_formats[TABLE_COUNT];

/* Open the tables of a file of this format. A table of a later format is created if it is missing;
 * any other missing table is damage. An unknown table is accepted only if it is empty. */
MUST_USE enum rc tables_open(struct store *s, MDB_txn *txn, uint32_t format, struct err *err);

#endif
