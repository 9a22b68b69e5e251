/* import_live - `moat import --from`, which copies the data of a running etcd and then replicates
 * its changes until it is stopped. */
#ifndef MOAT_CMD_DATA_IMPORT_LIVE_H
#define MOAT_CMD_DATA_IMPORT_LIVE_H

#include "server/datadir/restore.h"
#include "setup/connect/settings.h"

struct import_live_options {
    const char *from;            /* comma-separated URLs of the source */
    struct connect_settings who; /* the user must be root if the source has authentication */
    bool until_caught_up; /* stop once the copy has caught up, instead of at SIGINT or SIGTERM */
};

/* Import from a running etcd into the data directory that the server flags in argv specify. */
MUST_USE enum rc import_live(int argc, char *const *argv, const struct import_live_options *opt,
                             struct import_result *out, struct err *err);

#endif
