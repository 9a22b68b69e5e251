/* value_cache - remembers the addresses of recently read values in the memory map, so that reading
 * them again needs no search.
 *
 * LMDB is copy-on-write: a committed page is never modified, and is freed only when a later commit
 * changes something on it. An append changes only the last leaf. So as long as commits only append
 * to the table, the address of a value that is not on the last leaf stays valid. Any other commit
 * invalidates the whole cache. Only table `key` is cached, because the value of a revision never
 * changes. */
#ifndef MOAT_DB_LMDB_VALUE_CACHE_H
#define MOAT_DB_LMDB_VALUE_CACHE_H

#include "core/base/slice.h"

#include <stdbool.h>
#include <stdint.h>

#define VALUE_CACHE_KEY_LEN 17 /* length of a revision key; tombstones are not cached */

struct cached_value {
    uint64_t main; /* the main revision, as stored in the key */
    uint32_t sub;
    uint32_t len;
    const uint8_t *value; /* NULL if the slot is empty */
    uint64_t epoch;       /* the slot is valid only while this equals value_cache.epoch */
};

/* A zeroed struct is an empty cache. Memory is allocated when the first value is added. */
struct value_cache {
    struct cached_value *of; /* cache slots in pairs; the newer value of a pair is first */
    uint64_t epoch;
    struct slice last_leaf; /* the last leaf page, which the next append may replace */
};

void value_cache_fini(struct value_cache *p);

bool value_cache_find(const struct value_cache *p, struct slice key, struct slice *value);
void value_cache_keep(struct value_cache *p, struct slice key, struct slice value);

/* Update the cache after the view has advanced. `rewritten` is true if a commit since the previous
 * view changed the table other than by appending. last_leaf is the page that holds the table's last
 * key in the new view, or {0} if the table is empty. */
void value_cache_renew(struct value_cache *p, bool rewritten, struct slice last_leaf);

#endif
