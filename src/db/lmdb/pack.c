#include "db/lmdb/pack.h"

#include "core/base/crc32c.h"
#include "core/base/must.h"
#include "db/lmdb/row.h"

#include <inttypes.h>
#include <string.h>

/* The checksum of an ordinary row also covers the name of its table. The checksums of packs and of
 * references to them (pack.h) cover this string instead. */
#define SEAL "pack"
/* Layout of a reference: a row that points to a value inside a pack (pack.h). It begins with a zero
 * byte, which distinguishes it from an encoded KeyValue. */
#define REF_PACK_AT   1
#define REF_OFFSET_AT (REF_PACK_AT + PACK_KEY_LEN)
#define REF_SIZE_AT   (REF_OFFSET_AT + 4)

_Static_assert(PACK_REF_LEN == REF_SIZE_AT + 4 + ROW_CRC_LEN, "the fields fill a reference");

void pack_ref_store(struct slice key, const struct pack_ref *ref, uint8_t out[PACK_REF_LEN])
{
    uint8_t fields[PACK_REF_LEN - ROW_CRC_LEN] = {0};
    memcpy(fields + REF_PACK_AT, ref->pack.p, PACK_KEY_LEN);
    store_u32(fields + REF_OFFSET_AT, ref->at);
    store_u32(fields + REF_SIZE_AT, ref->n);
    row_seal(SEAL, key, slice_of(fields, sizeof(fields)), out);
}

bool pack_ref_parse(struct slice key, struct slice stored, struct pack_ref *out)
{
    struct slice fields;
    if (stored.n != PACK_REF_LEN || stored.p[0] != 0 || key.n != REVISION_KEY_LEN ||
        !row_unseal(SEAL, key, stored, &fields))
        return false;
    *out = (struct pack_ref){.pack = slice_of(fields.p + REF_PACK_AT, PACK_KEY_LEN),
                             .at = load_u32(fields.p + REF_OFFSET_AT),
                             .n = load_u32(fields.p + REF_SIZE_AT)};
    return true;
}

bool pack_value(struct slice pack, const struct pack_ref *ref, struct slice *value)
{
    if (ref->at >= pack.n || ref->n > pack.n - ref->at)
        return false;
    *value = slice_of(pack.p + ref->at, ref->n);
    return true;
}

void pack_key_store(struct slice keys, uint8_t out[PACK_KEY_LEN])
{
    memcpy(out, keys.p, REVISION_KEY_LEN);
    out[REVISION_KEY_LEN] = PACK_KEY_SUFFIX;
    store_u32(out + REVISION_KEY_LEN + 1, crc32c(0, keys));
}

size_t pack_header_len(size_t members)
{
    return 1 + members * REVISION_KEY_LEN + ROW_CRC_LEN;
}

void pack_header_store(struct slice key, struct slice keys, uint8_t *out)
{
    must(keys.n / REVISION_KEY_LEN <= UINT8_MAX);
    out[0] = (uint8_t)(keys.n / REVISION_KEY_LEN);
    row_seal(SEAL, key, keys, out + 1);
}

bool pack_header_parse(struct slice key, struct slice pack, struct slice *keys)
{
    return pack.n > 0 && pack.n >= pack_header_len(pack.p[0]) &&
           row_unseal(SEAL, key, slice_of(pack.p + 1, pack_header_len(pack.p[0]) - 1), keys);
}

bool pack_recognize(struct slice bytes, uint8_t key[PACK_KEY_LEN])
{
    if (bytes.n == 0 || bytes.p[0] == 0 || bytes.n < pack_header_len(bytes.p[0]))
        return false;
    struct slice keys = slice_of(bytes.p + 1, (size_t)bytes.p[0] * REVISION_KEY_LEN);
    pack_key_store(keys, key);
    return pack_header_parse(slice_of(key, PACK_KEY_LEN), bytes, &keys);
}

enum rc pack_report(const struct btree *t, struct slice key)
{
    (void)storage_report_damage(
        t->storage, "the pack of revision %" PRIu64 " is missing or damaged", load_u64_big(key.p));
    return RC_CORRUPT;
}

enum rc pack_resolve(struct pack_reader *r, struct slice key, struct slice *value)
{
    struct pack_ref ref;
    r->page = 0;
    if (!pack_ref_parse(key, *value, &ref))
        return RC_OK;
    if (memcmp(r->key, ref.pack.p, PACK_KEY_LEN) != 0) {
        enum rc rc = btree_find(r->tree, ref.pack, &r->pack);
        if (rc != RC_OK)
            return rc == RC_NOT_FOUND ? pack_report(r->tree, key) : rc;
        memcpy(r->key, ref.pack.p, PACK_KEY_LEN);
    }
    r->page = r->pack.run + (PAGE_HEAD + ref.at) / r->tree->page_bytes;
    return pack_value(r->pack.value, &ref, value) ? RC_OK : pack_report(r->tree, key);
}

enum rc pack_get(const struct btree *t, struct slice key, struct slice *value)
{
    enum rc rc = btree_get(t, key, value);
    return rc == RC_OK ? pack_resolve(&(struct pack_reader){.tree = t}, key, value) : rc;
}

struct scan {
    struct pack_reader reader;
    enum rc rc;
    bool (*fn)(void *arg, struct slice key, struct slice value);
    void *arg;
};

static bool scan_row(void *arg, struct slice key, struct slice value)
{
    struct scan *s = arg;
    const struct btree *t = s->reader.tree;
    if (pack_is_key(key))
        return true;
    s->rc = pack_resolve(&s->reader, key, &value);
    if (s->rc == RC_OK && t->residency && !residency_has(t->residency, &t->map, value))
        s->rc = RC_AGAIN;
    return s->rc == RC_OK && s->fn(s->arg, key, value);
}

enum rc pack_scan(const struct btree *t, struct slice from,
                  bool (*fn)(void *arg, struct slice key, struct slice value), void *arg)
{
    struct scan s = {.reader.tree = t, .fn = fn, .arg = arg};
    enum rc rc = btree_scan(t, from, scan_row, &s);
    return rc == RC_OK ? s.rc : rc;
}
