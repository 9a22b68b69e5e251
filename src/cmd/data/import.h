/* import - code shared by `moat import` and `etcdutl snapshot restore`. */
#ifndef MOAT_CMD_DATA_IMPORT_H
#define MOAT_CMD_DATA_IMPORT_H

#include "core/cli/flags.h"
#include "server/datadir/restore.h"

/* Restore a snapshot into the data directory that the server flags in argv specify. Shows a
 * progress bar on a terminal. */
MUST_USE enum rc import_with_flags(int argc, char *const *argv, struct restore_options *opt,
                                   struct import_result *out, struct err *err);

/* Read --bump-revision and --mark-compacted into opt. As in etcdutl, both or neither must be
 * given. */
MUST_USE enum rc import_bump(const struct flag_values *flags, struct restore_options *opt,
                             struct err *err);

#endif
