/* connect - connects the commands of `moat access` to a cluster, with the flags, the variables and
 * the client directory of `moat ctl`. */
#ifndef MOAT_CMD_ACCESS_CONNECT_H
#define MOAT_CMD_ACCESS_CONNECT_H

#include "access/cluster/proposal.h"
#include "core/cli/cli.h"
#include "setup/connect/flags.h"

/* Rows for a command's table of flags. */
/* clang-format off */
#define ACCESS_CONNECTION_FLAGS                                                                    \
    CONNECT_FLAGS(CONNECT_SHORT_HELP),                                                             \
    CONNECT_KEY_FLAG("key"),                                                                       \
    {"command-timeout", FLAG_DURATION, NULL, "timeout of each request (default 5s)"}
/* clang-format on */

/* Connect, log in, and read c->cluster. Returns false after printing an error; the exit status is
 * then 2. Call access_disconnect in either case. {0} is valid for access_disconnect. */
MUST_USE bool access_connect(struct access_connection *c, const struct cli *cli);
/* Like access_connect, but if `recover` is set and the server refuses the caller, try
 * access_undo_enable and read the cluster again. */
MUST_USE bool access_connect_or_recover(struct access_connection *c, const struct cli *cli,
                                        bool recover);

/* Return the rights of the cluster's users and trusted proxies. Prints warnings. */
struct access_model access_read_model(struct access_connection *c);

#endif
