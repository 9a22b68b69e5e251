#include "db/mvcc/hash.h"

#include "core/base/crc32c.h"
#include "core/base/must.h"
#include "db/mvcc/inner.h"

#define CLOCK_EVERY_ROWS  64u
#define CLOCK_EVERY_BYTES (1u << 20)

void row_hash_init(struct row_hash *h, int64_t compacted, int64_t revision)
{
    uint32_t name = crc32c(0, SLICE_LIT("key")); /* etcd starts the hash with the bucket's name */
    *h = (struct row_hash){
        .compacted = compacted, .revision = revision, .of_all = name, .of_kept = name};
}

void row_hash_add(struct row_hash *h, struct slice key, struct slice encoded, bool kept)
{
    struct revision rev = {0};
    bool tombstone = false;
    enum rc rc = revision_key_parse(key, &rev, &tombstone);
    must(rc == RC_OK && rev.main <= h->revision);
    h->any_kept = h->any_kept || kept;
    /* Skip a tombstone at exactly the compaction revision: etcd before 3.5.16 removed it, while
     * later versions keep it. */
    if (rev.main == h->compacted && tombstone)
        return;
    h->of_all = crc32c(crc32c(h->of_all, key), encoded);
    if (rev.main > h->compacted || kept)
        h->of_kept = crc32c(crc32c(h->of_kept, key), encoded);
}

struct kv_hash_value row_hash_end(const struct row_hash *h)
{
    return (struct kv_hash_value){h->any_kept ? h->of_kept : h->of_all, h->compacted, h->revision};
}

void kv_hash_remember(struct kv *kv, struct kv_hash_value value)
{
    if (kv->hash_n == KV_HASHES_MAX)
        memmove(kv->hashes, kv->hashes + 1, --kv->hash_n * sizeof(kv->hashes[0]));
    /* compaction revisions only increase, so the array stays sorted */
    kv->hashes[kv->hash_n++] = value;
}

enum etcd_error kv_hash_begin(struct kv *kv, int64_t rev, struct kv_hash *h, bool *known)
{
    *known = false;
    for (size_t i = 0; i < kv->hash_n; i++) {
        if (kv->hashes[i].revision != rev)
            continue;
        h->value = kv->hashes[i];
        *known = true;
        return ETCD_OK;
    }
    if (rev > 0 && rev < kv->compacted)
        return ETCD_COMPACTED;
    if (rev > kv->revision)
        return ETCD_FUTURE_REV;
    kv_hash_queue(kv, rev != 0 ? rev : kv->revision, h);
    return ETCD_OK;
}

void kv_hash_queue(struct kv *kv, int64_t rev, struct kv_hash *h)
{
    row_hash_init(&h->rows, kv->compacted, rev);
    h->scan = (struct row_scan){kv->storage, {0}, kv->compacted, kv->revision};
    h->ended = false;
    h->rc = RC_OK;
    list_add_tail(&kv->hashing, &h->link);
}

int64_t kv_hashed_compaction(const struct kv *kv)
{
    return kv->hash_n > 0 ? kv->hashes[kv->hash_n - 1].revision : 0;
}

void kv_hash_cancel(struct kv_hash *h)
{
    list_remove(&h->link);
}

struct slice_of_work {
    struct kv *kv;
    struct kv_hash *h;
    uint64_t until_ns;
    size_t rows;
    size_t bytes;
};

/* Return true if a read of the key at the hash's revision would return this row. */
static bool is_kept(struct kv *kv, const struct kv_hash *h, const struct scanned_row *row)
{
    struct index_hit hit;
    return !row->tombstone &&
           index_get(kv->index, row->pair.key, h->rows.revision, &hit) == RC_OK &&
           revision_cmp(hit.mod, row->rev) == 0;
}

static bool hash_row(void *arg, struct slice key, struct slice stored)
{
    struct slice_of_work *w = arg;
    struct kv_hash *h = w->h;
    struct scanned_row row;
    h->rc = row_scan_next(&h->scan, key, stored, &row);
    h->ended = h->rc != RC_OK || row.rev.main > h->rows.revision;
    if (h->ended)
        return false;
    bool kept = row_hash_needs_kept(&h->rows, row.rev.main) && is_kept(w->kv, h, &row);
    row_hash_add(&h->rows, key, row.encoded, kept);
    w->bytes += row.encoded.n;
    if (++w->rows % CLOCK_EVERY_ROWS != 0 && w->bytes < CLOCK_EVERY_BYTES)
        return true;
    w->bytes = 0;
    return env_now_ns(w->kv->env) < w->until_ns;
}

bool kv_hash_turn(struct kv *kv)
{
    if (list_empty(&kv->hashing))
        return false;
    struct kv_hash *h = CONTAINER_OF(kv->hashing.next, struct kv_hash, link);
    /* Wait until the revision to be hashed is in storage. kv_flush_urgent sees the waiting request
     * and asks for a database commit. */
    if (kv->flushed < h->rows.revision)
        return false;
    struct slice_of_work w = {
        .kv = kv, .h = h, .until_ns = env_now_ns(kv->env) + KV_SWEEP_SLICE_NS};
    uint8_t from[REVISION_TOMBSTONE_LEN];
    revision_key_store(from, h->scan.next, false);
    enum rc rc = kv_scan_cached(kv, &kv->hash_load, slice_of(from, REVISION_KEY_LEN), hash_row, &w);
    if (rc == RC_AGAIN) /* the rows are being read from disk; continue when they have arrived */
        return false;
    if (rc != RC_OK)
        h->rc = rc;
    if (h->rc == RC_OK && !h->ended && w.rows > 0) /* continue until a scan finds no more rows */
        return true;
    if (h->rc == RC_OK)
        h->rc = row_scan_end(&h->scan, h->rows.revision);
    list_remove(&h->link);
    h->value = row_hash_end(&h->rows);
    h->done(h, h->rc);
    return !list_empty(&kv->hashing);
}
