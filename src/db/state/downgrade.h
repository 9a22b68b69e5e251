/* downgrade - the replicated job that prepares a cluster for an older version.
 *
 * As in etcd 3.6 and later (server/etcdserver/version), enabling a downgrade names the previous
 * minor version. The cluster and storage versions are then reported as that version until the
 * downgrade is cancelled. Nothing else changes, because the previous version uses the same storage
 * format. The target version is stored in TABLE_META as "downgrade"; it is empty if there is no
 * downgrade. */
#ifndef MOAT_DB_STATE_DOWNGRADE_H
#define MOAT_DB_STATE_DOWNGRADE_H

#include "db/state/state.h"

#define DOWNGRADE_VERSION_MAX 32u

/* Return the target version of the downgrade in progress, such as "3.6.0", or "" if there is
 * none. */
const char *state_downgrade(const struct state *s);

/* Parse a version into major and minor, as etcd does. "3.6" and "3.6.1" are valid; a leading "v" is
 * not. */
MUST_USE enum etcd_error downgrade_parse(struct slice text, unsigned *major, unsigned *minor);

/* Check that a cluster at version `from`, such as "3.7.0", may downgrade to major.minor. */
MUST_USE enum etcd_error downgrade_check(const char *from, unsigned major, unsigned minor);

#endif
