/* tables - finds the tables of one commit, and decides whether this version can use them. */
#ifndef MOAT_DB_LMDB_TABLES_H
#define MOAT_DB_LMDB_TABLES_H

#include "db/lmdb/btree.h"
#include "db/lmdb/dbfile.h"

/* The table that records the IDs of the cluster and member that the database file belongs to. The
 * table is outside the storage interface, so that no applied log entry can change the IDs. */
#define TABLE_OWN   "file"
#define KEY_FORMAT  "format" /* the only row without a checksum, so every version can read it */
#define KEY_CLUSTER "cluster_id"
#define KEY_MEMBER  "member_id"
#define KEY_DIGESTS "digests"

#define STORE_FORMAT_DIGESTS 5u /* the first format with the row KEY_DIGESTS */
#define STORE_FORMAT_PACKS   5u /* the first format with packs (pack.h) */

/* Numbers of the trees that follow those of enum table. */
enum { OWN_TREE = TABLE_COUNT, TABLES_TREE, FREE_TREE, TREE_COUNT };

/* The name of each tree. */
extern const char *const store_tables[TREE_COUNT];

/* For each table, the lowest file format version in which the table may have rows. 0 means every
 * version. */
extern const uint32_t store_table_formats[TABLE_COUNT];

/* The value of the row KEY_DIGESTS (see btree_digest). */
struct digests {
    uint64_t from;
    uint64_t of[TABLE_COUNT];
};

/* The tables of one commit. The struct has no padding, so memcmp can compare it. */
struct tables {
    struct dbfile_header header;
    struct tree_record records[TREE_COUNT]; /* zeroed if the table is missing */
    struct digests digests;
    uint32_t format;      /* 0 if it is unreadable */
    uint32_t sealed_rows; /* the number of intact rows with a checksum in TABLE_OWN */
    char unknown[64];     /* the name of an unknown table that has rows */
};

/* Return the btree for tree i. `file` is a template that says how to read pages: `pages` and all
 * fields before `page_bytes` must be set. */
struct btree tables_tree(const struct tables *t, const struct btree *file, unsigned i);

/* Read the commit that has this header. */
MUST_USE enum rc tables_load(const struct btree *file, const struct dbfile_header *header,
                             struct tables *out);

/* Check that this version can use the tables. A file of another program (RC_FOREIGN) or version
 * (RC_VERSION) is refused with a message in err. Missing tables and a damaged TABLE_OWN are
 * reported as damage. */
MUST_USE enum rc tables_check(const struct tables *t, const struct btree *file, const char *path,
                              struct err *err);

/* Return the number of pages that are not free. */
uint64_t tables_used_pages(const struct tables *t);

#endif
