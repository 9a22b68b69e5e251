/* readers - keeps LMDB's reader table in memory instead of in a lock file next to the database.
 *
 * A mapped lock file can kill the process with SIGBUS when the disk is full, because a
 * copy-on-write file system may need a new block for any write. Also, stale entries left in the
 * file by a killed process would prevent the reuse of free pages. */
#ifndef MOAT_DB_LMDB_READERS_H
#define MOAT_DB_LMDB_READERS_H

#include <lmdb.h>

/* Call mdb_env_open for the database at path, which this process must have locked. Returns EBUSY if
 * another program is reading it through LMDB. While the descriptor *guard is open, "<path>-lock" is
 * unusable, so no other program can start reading. *guard may be set even on failure; close it
 * after env. */
int readers_open(MDB_env *env, const char *path, unsigned flags, int *guard);

#endif
