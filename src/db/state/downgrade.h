/* downgrade - the replicated job that prepares a cluster for an older version.
 *
 * As in etcd 3.6 and later (server/etcdserver/version): enabling it names the previous minor
 * version, and from then on cluster and storage report that version, until it is cancelled. Nothing
 * else changes, because the previous version uses the same storage format. Stored in TABLE_META as
 * "downgrade": the target, empty when there is none. */
#ifndef MOAT_DB_STATE_DOWNGRADE_H
#define MOAT_DB_STATE_DOWNGRADE_H

#include "db/state/state.h"

#define DOWNGRADE_VERSION_MAX 32u

/* The target of the job in progress, "3.6.0"; "" when there is none. */
const char *state_downgrade(const struct state *s);

/* Parse a version as etcd does: "3.6" or "3.6.1"; "v…" is malformed. Returns major and minor. */
MUST_USE enum etcd_error downgrade_parse(struct slice text, unsigned *major, unsigned *minor);

/* May a cluster that calls itself `from` ("3.7.0") go to that version? */
MUST_USE enum etcd_error downgrade_check(const char *from, unsigned major, unsigned minor);

#endif
