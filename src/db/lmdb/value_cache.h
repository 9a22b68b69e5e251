/* value_cache - remembers where recently read values lie in the map, so that reading them again
 * needs no search.
 *
 * LMDB copies on write: a committed page is never written again, and is freed only when a later
 * commit changes something on it. Appending changes no leaf but the last one. So an address stays
 * valid from view to view as long as every commit has only appended to the table, unless it is on
 * the last leaf. After any other commit everything is forgotten. Only table `key` is cached: its
 * keys are revisions, whose values never change. */
#ifndef MOAT_DB_LMDB_VALUE_CACHE_H
#define MOAT_DB_LMDB_VALUE_CACHE_H

#include "core/base/slice.h"

#include <stdbool.h>
#include <stdint.h>

#define VALUE_CACHE_KEY_LEN 17 /* bytes of a revision's key; tombstones are not cached */

struct cached_value {
    uint64_t main; /* the revision's two numbers, as stored in the key */
    uint32_t sub;
    uint32_t len;
    const uint8_t *value; /* NULL: an empty slot */
    uint64_t epoch; /* value_cache.epoch when it was cached; if that has changed, it is forgotten */
};

/* {0} is empty; memory is allocated with the first value. */
struct value_cache {
    struct cached_value *of; /* sets of two slots, the latest value first */
    uint64_t epoch;
    struct slice last_leaf; /* the page that the next append may replace */
};

void value_cache_fini(struct value_cache *p);

bool value_cache_find(const struct value_cache *p, struct slice key, struct slice *value);
void value_cache_keep(struct value_cache *p, struct slice key, struct slice value);

/* The view has moved. rewritten: some commit since the previous view did more to the table than
 * append. last_leaf: the page of the table's last key in the new view, {0} when the table is
 * empty. */
void value_cache_renew(struct value_cache *p, bool rewritten, struct slice last_leaf);

#endif
