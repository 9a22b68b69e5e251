/* install - replaces this member's database with a snapshot received from the leader. */
#ifndef MOAT_SERVER_DATADIR_INSTALL_H
#define MOAT_SERVER_DATADIR_INSTALL_H

#include "server/datadir/datadir.h"

/* Make the received database at path this member's own: replace the leader's IDs in it with this
 * member's, and mark it as installed, which allows the WAL to be older than the database. If index
 * is not NULL, it receives the index of the last applied entry. */
MUST_USE enum rc install_adopt(const char *path, struct disk *disk, uint64_t cluster,
                               uint64_t member, uint64_t *index, struct err *err);
/* Atomically rename the received file to the member's database, which must be closed. After a
 * crash, either the old or the new database is there in full. */
MUST_USE enum rc install_replace_db(const char *path, struct disk *disk, const struct datadir *dir,
                                    struct err *err);

#endif
