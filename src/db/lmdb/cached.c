/* Non-blocking reads of table `key` for the event loop (storage_ops.get_cached and scan_cached).
 * They never wait for the disk. */
#include "core/base/cc.h"
#include "db/lmdb/impl.h"
#include "db/lmdb/pack.h"

void cached_begin(struct storage *base, uint64_t now_ns)
{
    residency_expire(&CONTAINER_OF(base, struct store, storage)->residency, now_ns);
}

enum rc cached_get(struct storage *base, struct slice key, struct slice *value)
{
    struct store *s = CONTAINER_OF(base, struct store, storage);
    struct slice found;
    if (s->view_rc != RC_OK)
        return s->view_rc;
    if (!value_cache_find(&s->cache, key, &found)) {
        enum rc rc = pack_get(&s->keys, key, &found);
        if (rc != RC_OK)
            return rc;
        value_cache_keep(&s->cache, key, found);
    }
    if (!residency_has(&s->residency, &s->map, found))
        return RC_AGAIN;
    *value = found;
    return RC_OK;
}

enum rc cached_scan(struct storage *base, struct slice from,
                    bool (*fn)(void *arg, struct slice key, struct slice value), void *arg)
{
    struct store *s = CONTAINER_OF(base, struct store, storage);
    return s->view_rc == RC_OK ? pack_scan(&s->keys, from, fn, arg) : s->view_rc;
}
