#include "db/snapshot/live_rows.h"

#include "core/base/mem.h"
#include "db/mvcc/write_buffer.h"
#include "wire/kv_codec.h"

#include <stdlib.h>

static struct live_row *find(const struct map *live, struct slice key, uint64_t hash)
{
    for (struct map_node *node = map_find(live, hash); node; node = map_find_next(node)) {
        struct live_row *row = CONTAINER_OF(node, struct live_row, node);
        if (slice_eq(row->key, key))
            return row;
    }
    return NULL;
}

bool live_rows_add(void *live, struct slice revision, struct slice value)
{
    struct pb_key_value pair;
    if (codec_key_value_parse(value, &pair) != RC_OK)
        return false;
    uint64_t hash = map_hash(live, pair.key);
    struct live_row *row = find(live, pair.key, hash);
    /* A tombstone removes its key from the set. Rows with an empty key are not added: etcdutl
     * --bump-revision writes such a row only to record a revision. */
    if (revision.n != REVISION_KEY_LEN || pair.key.n == 0) {
        if (row)
            map_remove(live, &row->node);
        free(row);
        return true;
    }
    if (!row) {
        row = mem_alloc(sizeof(*row));
        map_add(live, &row->node, hash);
    }
    *row = (struct live_row){row->node, pair.key, value, pair.lease};
    return true;
}

const struct live_row *live_rows_find(const struct map *live, struct slice key)
{
    return find(live, key, map_hash(live, key));
}

bool live_rows_has(const struct map *live, struct slice key, struct slice value)
{
    const struct live_row *row = live_rows_find(live, key);
    return row && row->value.p == value.p;
}

void live_rows_fini(struct map *live)
{
    for (struct map_node *node = map_after(live, NULL), *next; node; node = next) {
        next = map_after(live, node);
        free(CONTAINER_OF(node, struct live_row, node));
    }
    map_fini(live);
}
