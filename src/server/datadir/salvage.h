/* salvage - combines the intact rows of a database with the intact entries of its write-ahead log
 * (WAL), so that they can be restored, and reports what is lost (`snapshot restore --salvage`). */
#ifndef MOAT_SERVER_DATADIR_SALVAGE_H
#define MOAT_SERVER_DATADIR_SALVAGE_H

#include "core/base/buf.h"
#include "core/env/env.h"
#include "db/mvcc/storage.h"

struct salvage_source {
    struct env *env;
    const char *path;    /* the database */
    const char *wal_dir; /* NULL if the WAL is in its usual place beside the database */
    const char *scratch; /* a name for temporary files, which are as large as the database */
    struct buf *report;  /* lines for the operator are appended */
};

/* Create a temporary storage with the data. The source's files stay unchanged. */
MUST_USE enum rc salvage_open(const struct salvage_source *from, struct storage **out,
                              struct err *err);

/* For the intact database `storage` of the source: set *ahead if the WAL has later entries, which
 * salvage_open would replay. Otherwise, report if the WAL is missing or damaged. */
MUST_USE enum rc salvage_check_wal(const struct salvage_source *from, struct storage *storage,
                                   bool *ahead, struct err *err);

#endif
