#include "backup/compare/live_keys.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/mvcc/write_buffer.h"
#include "wire/kv_codec.h"

#include <inttypes.h>
#include <stdlib.h>

#define FIRST_CAPACITY 1024u

static int compare_by_key_and_row(const void *x, const void *y)
{
    const struct live_key *a = x;
    const struct live_key *b = y;
    int order = slice_cmp(a->key, b->key);
    return order != 0 ? order : (a->row > b->row) - (a->row < b->row);
}

/* Keep only the last row of each key, unless that row deletes the key. */
static void drop_superseded(struct live_keys *keys)
{
    size_t kept = 0;
    if (keys->n == 0)
        return;
    qsort(keys->v, keys->n, sizeof(*keys->v), compare_by_key_and_row);
    for (size_t i = 0; i < keys->n; i++) {
        bool last = i + 1 == keys->n || !slice_eq(keys->v[i].key, keys->v[i + 1].key);
        if (last && !keys->v[i].deleted)
            keys->v[kept++] = keys->v[i];
    }
    keys->n = kept;
}

static void make_room(struct live_keys *keys)
{
    if (keys->n < keys->cap)
        return;
    drop_superseded(keys);
    /* With half of the array free, the cost of sorting is spread over as many new rows. */
    if (keys->n * 2 >= keys->cap) {
        keys->cap = keys->cap ? keys->cap * 2 : FIRST_CAPACITY;
        keys->v = mem_realloc(keys->v, keys->cap * sizeof(*keys->v));
    }
}

bool live_keys_add_row(void *keys, struct slice revision, struct slice key_value)
{
    struct live_keys *k = keys;
    struct revision rev = {0};
    struct pb_key_value kv;
    bool tombstone = false;
    if (revision_key_parse(revision, &rev, &tombstone) != RC_OK ||
        codec_key_value_parse(key_value, &kv) != RC_OK) {
        k->damaged = true;
        return false;
    }
    k->reached = rev.main;
    /* A row without a key only marks a revision; etcdutl --bump-revision writes one. */
    if (kv.key.n > 0 && slice_has_prefix(kv.key, k->prefix)) {
        make_room(k);
        k->v[k->n++] = (struct live_key){kv.key, key_value, k->rows++, tombstone};
    }
    return true;
}

enum rc live_keys_finish(struct live_keys *keys, struct err *err)
{
    if (keys->damaged)
        return err_set(err, RC_CORRUPT, "the restored keys are damaged after revision %" PRId64,
                       keys->reached);
    drop_superseded(keys);
    return RC_OK;
}

void live_keys_fini(struct live_keys *keys)
{
    free(keys->v);
    *keys = (struct live_keys){0};
}

struct pb_key_value live_key_decode(const struct live_key *k)
{
    struct pb_key_value kv = {0};
    enum rc rc = codec_key_value_parse(k->encoded, &kv);
    must(rc == RC_OK); /* live_keys_add_row has decoded it before */
    return kv;
}
