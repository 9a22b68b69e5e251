/* import_live - `moat import --from`, which copies the data of a running etcd and then replicates
 * its changes until it is stopped. */
#ifndef MOAT_SETUP_IMPORT_IMPORT_LIVE_H
#define MOAT_SETUP_IMPORT_IMPORT_LIVE_H

#include "server/datadir/restore.h"
#include "setup/connect/settings.h"

struct import_live_options {
    const char *from;            /* comma-separated URLs of the source */
    struct connect_settings who; /* the user must be root if the source has authentication */
    bool until_caught_up; /* stop once the copy has caught up, instead of at SIGINT or SIGTERM */
};

/* Import from a running etcd into conf's data directory. Progress goes to standard error. */
MUST_USE enum rc import_live(const struct conf *conf, const struct import_live_options *opt,
                             struct import_result *out, struct err *err);

/* For connection.on_lost (setup/connect/connection.h): print why no server answers. */
void import_report_lost(const char *why);

/* Print the absolute path of the data directory that now holds the imported data. */
void import_print_data_dir(const struct conf *conf);

#endif
