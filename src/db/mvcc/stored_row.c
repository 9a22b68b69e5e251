#include "db/mvcc/stored_row.h"

#include "core/base/crc32c.h"
#include "core/base/wr.h"
#include "wire/kv_codec.h"

void revision_key_store(uint8_t out[REVISION_TOMBSTONE_LEN], struct revision rev, bool tombstone)
{
    store_u64_big(out, (uint64_t)rev.main);
    out[8] = '_';
    store_u64_big(out + 9, (uint64_t)rev.sub);
    if (tombstone)
        out[17] = 't';
}

enum rc revision_key_parse(struct slice key, struct revision *rev, bool *tombstone)
{
    bool dead = key.n == REVISION_TOMBSTONE_LEN && key.p[17] == 't';
    if ((key.n != REVISION_KEY_LEN && !dead) || key.p[8] != '_')
        return RC_CORRUPT;
    if (load_u64_big(key.p) > INT64_MAX || load_u64_big(key.p + 9) > UINT32_MAX)
        return RC_CORRUPT;
    rev->main = (int64_t)load_u64_big(key.p);
    rev->sub = (int64_t)load_u64_big(key.p + 9);
    *tombstone = dead;
    return RC_OK;
}

/* This hash ties a row's checksum to its revision. A range request verifies every row that it
 * returns, so use a multiplicative hash, which is much faster than a second CRC. */
uint32_t revision_hash(struct revision rev, bool tombstone)
{
    uint64_t sub = (uint64_t)rev.sub * 2 + tombstone;
    return (uint32_t)(((uint64_t)rev.main * 0x9e3779b97f4a7c15u + sub * 0xc2b2ae3d27d4eb4fu) >> 32);
}

enum checksum { CHECKSUM_WRONG, CHECKSUM_PLAIN, CHECKSUM_WITH_REVISION };

static inline enum checksum checksum_of(struct revision rev, bool tombstone, struct slice stored)
{
    if (stored.n < STORED_CRC_LEN)
        return CHECKSUM_WRONG;
    size_t n = stored.n - STORED_CRC_LEN;
    uint32_t rest = crc32c(0, slice_of(stored.p, n)) ^ load_u32(stored.p + n);
    if (rest == 0)
        return CHECKSUM_PLAIN;
    return rest == revision_hash(rev, tombstone) ? CHECKSUM_WITH_REVISION : CHECKSUM_WRONG;
}

/* Verify the checksum, and decode the row. A put's mod_revision must match the row's revision, and
 * a tombstone's KeyValue must have no version. */
static bool decode(struct slice stored, struct scanned_row *row)
{
    enum checksum kind = checksum_of(row->rev, row->tombstone, stored);
    row->encoded = slice_of(stored.p, stored.n - STORED_CRC_LEN);
    if (kind == CHECKSUM_WRONG || codec_key_value_parse(row->encoded, &row->pair) != RC_OK)
        return false;
    row->plain = kind == CHECKSUM_PLAIN;
    bool fits = row->tombstone ? row->pair.version == 0 : row->pair.mod_revision == row->rev.main;
    return fits && row->rev.main > 0;
}

enum rc stored_row(struct slice key, struct slice stored, struct slice *encoded)
{
    struct scanned_row row;
    if (revision_key_parse(key, &row.rev, &row.tombstone) != RC_OK || !decode(stored, &row))
        return RC_CORRUPT;
    *encoded = row.encoded;
    return RC_OK;
}

enum rc stored_put(struct storage *s, struct revision rev, struct slice stored,
                   struct slice *encoded)
{
    if (checksum_of(rev, false, stored) == CHECKSUM_WRONG)
        return stored_row_report(s, rev, "damaged");
    *encoded = slice_of(stored.p, stored.n - STORED_CRC_LEN);
    return RC_OK;
}

enum rc stored_row_report(struct storage *s, struct revision rev, const char *what)
{
    (void)storage_report_damage(s, "revision %lld.%lld is %s", (long long)rev.main,
                                (long long)rev.sub, what);
    return RC_CORRUPT;
}

/* Return true if the scan has passed a row of revision `main`, or if no such row is required.
 * Compacted revisions need no row, and neither does revision 1, the empty store. */
static bool has_reached(const struct row_scan *s, int64_t main)
{
    return main <= 1 || main <= s->compacted ||
           revision_cmp(s->next, (struct revision){main, 0}) > 0;
}

enum rc row_scan_next(struct row_scan *s, struct slice key, struct slice stored,
                      struct scanned_row *row)
{
    if (revision_key_parse(key, &row->rev, &row->tombstone) != RC_OK)
        return stored_row_report(s->storage, s->next, "followed by a damaged revision number");
    int order = revision_cmp(row->rev, s->next);
    if (order < 0 || !decode(stored, row))
        return stored_row_report(s->storage, row->rev, order < 0 ? "out of order" : "damaged");
    row->after_gap = order > 0 && row->rev.main > s->compacted &&
                     (row->rev.sub > 0 || !has_reached(s, row->rev.main - 1));
    if (row->after_gap && (!row->plain || row->rev.main > s->imported_max))
        return stored_row_report(s->storage, row->rev, "preceded by missing revisions");
    s->next = (struct revision){row->rev.main, row->rev.sub + 1};
    return RC_OK;
}

enum rc row_scan_end(const struct row_scan *s, int64_t revision)
{
    if (has_reached(s, revision))
        return RC_OK;
    return stored_row_report(s->storage, (struct revision){revision, 0}, "missing");
}
