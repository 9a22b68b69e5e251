/* cluster - connects a subcommand of `moat backup` to the cluster.
 *
 * Each setting comes from the first of: a flag, an ETCDCTL_ variable, backup.yaml, the client
 * directory. Functions that return an int return 0, or print an error and return the exit
 * status. */
#ifndef MOAT_CMD_BACKUP_CLUSTER_H
#define MOAT_CMD_BACKUP_CLUSTER_H

#include "cmd/backup/common.h"
#include "setup/connect/connection.h"

#define BACKUP_CALL_MS 10000u /* timeout of a call, unless --command-timeout is set */

/* Resolve the settings, and create no client. An SSH host that is unreachable is only a warning,
 * because each new connection tries it again; c->calls.lost is then set. Call connect_close in
 * either case. */
MUST_USE int backup_cluster_open(struct connection *c, const struct backup_session *s);
/* After backup_cluster_open, reject settings that cannot work with any cluster, such as a malformed
 * endpoint or an unreadable certificate. No request is made. */
MUST_USE int backup_cluster_check(const struct connection *c);

/* After backup_cluster_open, log in and check that an endpoint answers. Returns RC_CLOSED if none
 * does. */
MUST_USE enum rc backup_cluster_login(struct connection *c, struct err *err);

#endif
