/* conflict - detects a data directory that does not belong to the configured member.
 *
 * The stored identity wins over the --initial-* flags, which may legitimately be out of date. So a
 * start is refused only on evidence that the directory is another member's or another cluster's. */
#ifndef MOAT_SERVER_RUN_CONFLICT_H
#define MOAT_SERVER_RUN_CONFLICT_H

#include "db/member/member.h"
#include "server/run/first_start.h"

#define CONFLICT_REASON "MEMBER IS NOT IN ITS CONFIGURED CLUSTER" /* for /health */

/* Compare the opened member with the configuration. RC_FOREIGN: the member must not start.
 *
 * A single member whose configuration names a cluster starts and logs an error, because the other
 * members may be added later. f->split is set if that cluster is already running without it, or
 * when one of its members connects later. */
MUST_USE enum rc conflict_check(struct first *f, struct member *m, struct err *err);

/* Is this still a single member whose configured cluster was seen to run without it, or while
 * another configured member runs alone? */
bool conflict_is_split(const struct first *f, struct member *m);

#endif
