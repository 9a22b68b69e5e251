/* range_set - the keys that a user may read or write: permissions merged into disjoint ranges.
 *
 * A permission uses etcd's notation, like a request: without a range_end it covers one key, with
 * "\0" every key from `key` on, else key <= k < range_end. Adjacent ranges are merged, so several
 * permissions together can cover a request. After adding permissions call range_set_merge, before
 * anything is asked. The set copies all its bytes. */
#ifndef MOAT_DB_AUTHZ_RANGE_SET_H
#define MOAT_DB_AUTHZ_RANGE_SET_H

#include "core/base/arena.h"

struct range_set {
    struct key_range {
        struct slice from;
        struct slice to; /* exclusive; empty: no end */
    } * v;
    size_t n;
    size_t cap;
    struct arena arena;
};

void range_set_fini(struct range_set *s); /* empty after, for use again */
/* A range_end that is not above key covers nothing and is left out. */
void range_set_add(struct range_set *s, struct slice key, struct slice range_end);
void range_set_merge(struct range_set *s);
/* Does the set contain every key of the request? If the range_end is not above the key, the request
 * reads nothing, and the key alone counts. O(log n). */
bool range_set_covers(const struct range_set *s, struct slice key, struct slice range_end);

#endif
