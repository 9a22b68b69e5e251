/* import_v2 - `moat import --from URL --v2`, which copies the v2 store of a running server over
 * HTTP.
 *
 * The whole store is read in one request, so the copy is consistent. It is written through the v2
 * API, either to a running server (--to) or to a temporary server on the data directory
 * (server/run/temp_server.h). Any data already in the destination must also be in the source. An
 * interrupted import can therefore be repeated, and nothing is overwritten. */
#ifndef MOAT_CMD_DATA_IMPORT_V2_H
#define MOAT_CMD_DATA_IMPORT_V2_H

#include "core/cli/cli.h"

/* Maximum concurrent writes, each on its own persistent connection. */
#define IMPORT_V2_WRITES_MAX 32u
/* Timeout for a request. It is long because one response contains the whole store. */
#define IMPORT_V2_CALL_MS 300000u
/* How long to wait for a server that is already listening to elect a leader. */
#define IMPORT_V2_START_MS 30000u

/* Run the import, and return the exit status. */
int import_v2(struct cli *cli);

#endif
