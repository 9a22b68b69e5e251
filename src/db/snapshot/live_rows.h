/* live_rows - finds the rows of etcd's bucket `key` that a compaction keeps: the last row of each
 * key that exists. It needs about 80 bytes for each such key. */
#ifndef MOAT_DB_SNAPSHOT_LIVE_ROWS_H
#define MOAT_DB_SNAPSHOT_LIVE_ROWS_H

#include "core/base/map.h"

struct live_row {
    struct map_node node;
    struct slice key;
    struct slice value; /* the encoded KeyValue, whose address identifies the row */
    int64_t lease;
};

/* Add the next row to `live`, an initialized struct map. The row must stay at its address. This is
 * a callback for bbolt_rows, and returns false if the value is not a KeyValue. */
bool live_rows_add(void *live, struct slice revision, struct slice value);
/* Return the last row of the key, or NULL if the key does not exist. */
const struct live_row *live_rows_find(const struct map *live, struct slice key);
/* Return true if `value` is the last row of the key. Addresses are compared, not contents. */
bool live_rows_has(const struct map *live, struct slice key, struct slice value);
void live_rows_fini(struct map *live); /* also safe on a zero-initialized map */

#endif
