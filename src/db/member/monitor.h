/* monitor - measures this member's disk and links, and exchanges the results with the other members
 * (condition.h). */
#ifndef MOAT_DB_MEMBER_MONITOR_H
#define MOAT_DB_MEMBER_MONITOR_H

#include "db/member/condition.h"
#include "db/member/member.h"

/* Get this member's present condition, or the last report of another member. Returns false if that
 * member is silent or runs an earlier release, and for all others during a switch from etcd. */
bool member_condition(const struct member *m, uint64_t id, struct condition *out);

/* Return the transfer that made the present leader. Its reason is MOVE_NONE if the leader won an
 * ordinary election. */
struct leader_move member_last_move(const struct member *m);
/* Return how often this member has handed over the leadership for this reason. */
uint64_t member_move_count(const struct member *m, enum move_reason reason);

/* Return true if this member has stopped applying committed entries, because its disk has fallen
 * too far behind. */
bool member_is_stalled(const struct member *m);

#endif
