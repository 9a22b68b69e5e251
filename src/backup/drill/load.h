/* load - checks that a server could start on a restored snapshot. */
#ifndef MOAT_BACKUP_DRILL_LOAD_H
#define MOAT_BACKUP_DRILL_LOAD_H

#include "db/snapshot/import.h"

/* Import the snapshot into a database in `dir`, and load the key index from it, as `etcdutl
 * snapshot restore` and a server's start do. The database has no name once it is open, so it
 * disappears however the process ends. */
MUST_USE enum rc drill_load(const struct bbolt *file, const char *dir,
                            const struct import_options *opt, struct import_result *out,
                            struct err *err);

#endif
