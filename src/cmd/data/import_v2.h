/* import_v2 - `moat import --from URL --v2`: copies the v2 store of a running server over HTTP.
 *
 * One request reads the store, so the copy is of one moment. It is written by the v2 API, too: to a
 * running server (--to), or to one that runs on the data directory for the time
 * (cmd/data/temp_server.h). What is there already must be part of the copy; so an import that was
 * broken off can be repeated, and nothing is overwritten. */
#ifndef MOAT_CMD_DATA_IMPORT_V2_H
#define MOAT_CMD_DATA_IMPORT_V2_H

#include "core/cli/cli.h"

#define IMPORT_V2_WRITES_MAX 32u     /* under way at once, each on a connection that is kept */
#define IMPORT_V2_CALL_MS    300000u /* for a request; one has the whole store */
#define IMPORT_V2_START_MS   30000u  /* for a server that listens to have a leader */

/* Returns the exit status. */
int import_v2(struct cli *cli);

#endif
