/* import - what `moat import` and `etcdutl snapshot restore` share. */
#ifndef MOAT_CMD_DATA_IMPORT_H
#define MOAT_CMD_DATA_IMPORT_H

#include "core/cli/flags.h"
#include "server/datadir/restore.h"

/* Restore into the data directory that the server's flags name (argv[0 … argc)). Shows the progress
 * on a terminal. */
MUST_USE enum rc import_with_flags(int argc, char *const *argv, struct restore_options *opt,
                                   struct import_result *out, struct err *err);

/* Print where the data are now, as an absolute path. */
void import_print_data_dir(const struct conf *conf);

/* --bump-revision and --mark-compacted, as etcdutl has them: both or neither. */
MUST_USE enum rc import_bump(const struct flag_values *flags, struct restore_options *opt,
                             struct err *err);

#endif
