/* conflict - detects a data directory that does not belong to the configured member.
 *
 * The stored identity takes precedence over the --initial-* flags, which may legitimately be out of
 * date. A start is therefore refused only if there is evidence that the directory belongs to
 * another member or another cluster. */
#ifndef MOAT_SERVER_RUN_CONFLICT_H
#define MOAT_SERVER_RUN_CONFLICT_H

#include "db/member/member.h"
#include "server/run/first_start.h"

#define CONFLICT_REASON "MEMBER IS NOT IN ITS CONFIGURED CLUSTER" /* reported by /health */

/* Compare the opened member with the configuration. Returns RC_FOREIGN if the member must not
 * start.
 *
 * A single-member cluster whose configuration lists several members starts and logs an error,
 * because the other members may be added later. f->split is set if the configured cluster is
 * already running without this member, or later when one of its members connects. */
MUST_USE enum rc conflict_check(struct first_start *f, struct member *m, struct err *err);

/* Return true if this server is still a single-member cluster although --initial-cluster lists
 * other members, and those members were seen running without this server, either as a cluster or
 * alone. */
bool conflict_is_split(const struct first_start *f, struct member *m);

#endif
