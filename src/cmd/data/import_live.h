/* import_live - `moat import --from`: copy a running etcd, follow its changes, stop when told to.
 */
#ifndef MOAT_CMD_DATA_IMPORT_LIVE_H
#define MOAT_CMD_DATA_IMPORT_LIVE_H

#include "cmd/data/remote.h"
#include "server/datadir/restore.h"

struct import_live_options {
    const char *from;          /* URLs */
    struct remote_options who; /* root, if auth is on there */
    bool until_caught_up;      /* end as soon as it has caught up; else at SIGINT or SIGTERM */
};

/* Into the data directory that the server's flags name (argv[0 … argc)). */
MUST_USE enum rc import_live(int argc, char *const *argv, const struct import_live_options *opt,
                             struct import_result *out, struct err *err);

#endif
