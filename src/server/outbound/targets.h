/* targets - decides from the member list where a client's stream may lead. */
#ifndef MOAT_SERVER_OUTBOUND_TARGETS_H
#define MOAT_SERVER_OUTBOUND_TARGETS_H

#include "db/state/members.h"
#include "net/stream/outbound_message.h"

/* Return the ID of the outbound member that has this name and port in a peer URL or a client URL,
 * or 0 if there is none. */
uint64_t outbound_targets_find(const struct members *list, const struct address *to);
/* Add one client address of each reachable member, except `self`, to reply->others. */
void outbound_targets_suggest(const struct members *list, uint64_t self,
                              struct outbound_reply *reply);

#endif
