/* remains - finds the intact rows of a damaged database file.
 *
 * If a table's tree is damaged, all pages that are not free are searched for its rows. A row's
 * checksum shows which table the row belongs to. */
#ifndef MOAT_DB_LMDB_REMAINS_H
#define MOAT_DB_LMDB_REMAINS_H

#include "db/mvcc/storage.h"

struct remaining_row {
    struct slice key;
    struct slice value; /* without the checksum, unless the row is damaged */
    bool damaged;       /* set only for rows of TABLE_KEY */
};

struct remains {
    uint8_t *copy; /* a mapped copy of the file; the rows point into it */
    size_t copy_bytes;
    struct remaining_table {
        const char *name;
        struct remaining_row *rows; /* sorted by key, without duplicates */
        size_t n;
        uint64_t expected; /* the recorded number of rows, or 0 if it is unknown */
        bool damaged;      /* rows may be missing or outdated */
    } tables[TABLE_COUNT];
    uint64_t cluster_id; /* the owner of the file; 0 if either ID is unreadable */
    uint64_t member_id;
    bool outdated; /* the rows of any table may come from an earlier commit */
};

/* Read the file at path without changing it. `scratch` names a temporary file of the same size.
 * Fails if the file is in use or belongs to another program or version. Always call remains_fini.
 */
MUST_USE enum rc remains_read(const char *path, const char *scratch, struct remains *r,
                              struct err *err);
void remains_fini(struct remains *r);

#endif
