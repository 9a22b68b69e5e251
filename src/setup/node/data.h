/* data - examines a member's data directory without changing it. */
#ifndef MOAT_SETUP_NODE_DATA_H
#define MOAT_SETUP_NODE_DATA_H

#include "server/datadir/inspect.h"
#include "setup/node/node.h"

enum node_data_state {
    NODE_DATA_NONE,
    NODE_DATA_UNWRITTEN, /* a single server has run here, and no client has written to it */
    NODE_DATA_WRITTEN,
    NODE_DATA_RUNNING, /* a server is using it */
};

/* Return DATA/moat, the directory that holds all of the member's data. */
const char *node_data_path(struct node *n);
bool node_data_exists(struct node *n);

/* Examine the data directory without changing it. Fails for data that cannot be read. */
MUST_USE enum rc node_data_examine(struct node *n, enum node_data_state *out);
MUST_USE enum rc node_data_examine_dir(const char *data, const char *wal, enum node_data_state *out,
                                       struct err *err);

/* Read the membership and the authentication setting of the stopped server's data. */
struct inspect_summary node_data_summarize(struct node *n);

/* Return the path of a file in node_data_path that a server has not created for a new store, or
 * NULL.
 */
const char *node_data_find_other_file(struct node *n);

/* Return true if the other members have stopped this outbound member's server as a copy. */
bool node_data_is_copy(struct node *n);

bool node_data_is_in_use(struct node *n); /* by a server; also true if that is unknown */
/* Give the server of a killed command some time to exit. Returns false if it still runs. */
bool node_data_await_unlocked(struct node *n);

#endif
