/* etcd_source - keeps an import of etcd's database file from losing data silently.
 *
 * etcd acknowledges a write before its database has it, and never stores v2 data there. */
#ifndef MOAT_SERVER_DATADIR_ETCD_SOURCE_H
#define MOAT_SERVER_DATADIR_ETCD_SOURCE_H

#include "server/datadir/restore.h"

/* Fail if opt->path, opened as `file`, is in an etcd data directory whose other files have more
 * data or cannot be read. Append what cannot be checked to opt->warnings. Until the caller closes
 * *lock, which may remain unset, etcd cannot start on that directory. */
MUST_USE enum rc etcd_source_check(struct env *env, const struct restore_options *opt,
                                   const struct restore_file *file, int *lock, struct err *err);

/* Return true if path is member/snap/db in a directory for which layout_was_swapped is true. */
bool etcd_source_was_swapped(const char *path);

#endif
