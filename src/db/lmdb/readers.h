/* readers - keeps LMDB's table of readers in memory instead of in a file beside the store.
 *
 * As a mapped file it can end the process (SIGBUS) when the disk has no block for a page that is
 * touched, which copy-on-write file systems may need at any time. And entries that a killed program
 * left in it would prevent the reuse of free pages. */
#ifndef MOAT_DB_LMDB_READERS_H
#define MOAT_DB_LMDB_READERS_H

#include <lmdb.h>

/* mdb_env_open for the store at path, which this process has locked. EBUSY: another program reads
 * it through LMDB. While *guard is open, no other program can start to: it finds "<path>-lock"
 * unusable. *guard may be set after a failure, too; close it after env. */
int readers_open(MDB_env *env, const char *path, unsigned flags, int *guard);

#endif
