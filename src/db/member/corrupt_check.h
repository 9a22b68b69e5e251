/* corrupt_check - finds members whose data differ, although all have applied the same entries.
 *
 * The leader asks all others for etcd's hash of the key space: at its own revision
 * (--corrupt-check-time), and at the last compaction, which all have computed anyway
 * (--compact-hash-check-enabled). Who differs from most is named by the alarm CORRUPT, on which
 * every member refuses writes, as in etcd. If no majority agrees, the alarm names member 0.
 *
 * Each question also asks for the digest of the v2 store at the asker's index.
 *
 * With --initial-corrupt-check every member asks so about its own data, soon after its start.
 * Private to this folder. */
#ifndef MOAT_DB_MEMBER_CORRUPT_CHECK_H
#define MOAT_DB_MEMBER_CORRUPT_CHECK_H

#include "db/member/inner.h"

struct corrupt_check;

/* on_differs: this member's own data do. */
struct corrupt_check *corrupt_check_new(struct member *m,
                                        void (*on_differs)(void *member, const char *sentence));
void corrupt_check_free(struct corrupt_check *c); /* NULL is fine */
MUST_USE enum rc corrupt_check_receive(struct corrupt_check *c, uint64_t from, unsigned kind,
                                       struct slice body);

#endif
