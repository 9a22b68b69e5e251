/* range_set - the keys that a user may read or write, stored as permissions merged into disjoint
 * ranges.
 *
 * A permission uses etcd's range notation. Without a range_end it covers one key; with the
 * range_end "\0" it covers every key from `key` on; otherwise it covers key <= k < range_end.
 * Adjacent ranges are merged, so several permissions together can cover one request. After adding
 * permissions, call range_set_merge before any query. The set copies the keys. */
#ifndef MOAT_DB_AUTHZ_RANGE_SET_H
#define MOAT_DB_AUTHZ_RANGE_SET_H

#include "core/base/arena.h"

struct range_set {
    struct key_range {
        struct slice from;
        struct slice to; /* exclusive; empty means no upper bound */
    } * v;
    size_t n;
    size_t cap;
    struct arena arena;
};

/* Free the set's memory. The set is then empty and can be reused. */
void range_set_fini(struct range_set *s);
/* Add a permission. It is ignored if range_end is not greater than key, because it then covers no
 * keys. */
void range_set_add(struct range_set *s, struct slice key, struct slice range_end);
void range_set_merge(struct range_set *s);
/* Return true if the set contains every key in the requested range. If range_end is not greater
 * than key, the request reads nothing, and only `key` is checked. Takes O(log n) time. */
bool range_set_covers(const struct range_set *s, struct slice key, struct slice range_end);

#endif
