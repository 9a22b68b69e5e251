/* reach - which members run, and how many voters a leader could reach.
 *
 * Some members never have a link to each other, such as two members behind different NATs. A
 * member's own connections therefore do not show who runs. These functions also use the reports of
 * the connected members (condition.h), which can be one second old. */
#ifndef MOAT_DB_MEMBER_REACH_H
#define MOAT_DB_MEMBER_REACH_H

#include "db/member/member.h"

/* Return true if this member is connected to that member, or knows through another member that it
 * runs. */
bool member_is_running(const struct member *m, uint64_t id);

/* Return true if the link to that member is missing, and has not merely failed a moment ago: it has
 * been down for seconds while other members reached that member, or both members are outbound and
 * have never had a link. */
bool member_lacks_link(const struct member *m, uint64_t id);

/* Return the highest number of voters that one voter reaches, counting that voter itself. Member
 * `except` is left out; pass 0 to count all voters. The result can be too low if the best voter is
 * not connected to this member. */
size_t member_best_reach(const struct member *m, uint64_t except);

#endif
