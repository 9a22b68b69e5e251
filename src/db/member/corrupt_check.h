/* corrupt_check - detects members whose data differs although they have applied the same entries.
 * Private to this folder.
 *
 * The leader asks all other members for etcd's hash of the key space, at the leader's revision
 * (--corrupt-check-time) and at the last compaction, whose hash every member has already computed
 * (--compact-hash-check-enabled). A CORRUPT alarm is raised for each member that differs from the
 * majority, and all members then reject writes, as in etcd. If no majority agrees, the alarm names
 * member 0.
 *
 * Each request also asks for the digest of the v2 store at the requester's index.
 *
 * With --initial-corrupt-check, every member checks its own data in the same way soon after it
 * starts. */
#ifndef MOAT_DB_MEMBER_CORRUPT_CHECK_H
#define MOAT_DB_MEMBER_CORRUPT_CHECK_H

#include "db/member/inner.h"

struct corrupt_check;

/* Create the checker. on_differs is called if this member's own data differs from the others'. */
struct corrupt_check *corrupt_check_new(struct member *m,
                                        void (*on_differs)(void *member, const char *sentence));
void corrupt_check_free(struct corrupt_check *c); /* accepts NULL */
MUST_USE enum rc corrupt_check_receive(struct corrupt_check *c, uint64_t from, unsigned kind,
                                       struct slice body);

#endif
