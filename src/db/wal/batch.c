#include "db/wal/batch.h"

#include "core/base/compare.h"
#include "core/base/must.h"

#include <string.h>

void batch_begin(struct batch *b, uint64_t next_index, uint64_t prev_term,
                 struct wal_hard_state hard)
{
    if (b->memory.cap > BATCH_KEEP_BYTES && b->body_bytes < BATCH_KEEP_BYTES / 8)
        batch_fini(b);
    b->body_bytes = 0;
    b->entries = b->hard_changed = false;
    b->first_index = next_index;
    b->prev_term = prev_term;
    b->last_index = next_index - 1;
    b->hard = hard;
}

void batch_fini(struct batch *b)
{
    buf_fini(&b->memory);
    b->records = NULL;
    b->body_bytes = 0;
}

static uint8_t *address_of(const struct batch *b, size_t pos)
{
    return b->records + (pos / WAL_RECORD_BODY_MAX + 1) * WAL_HEAD_BYTES + pos;
}

static size_t rest_of_record(size_t pos)
{
    return WAL_RECORD_BODY_MAX - pos % WAL_RECORD_BODY_MAX;
}

struct slice batch_body_from(const struct batch *b, size_t pos)
{
    return slice_of(address_of(b, pos), min_u64(rest_of_record(pos), b->body_bytes - pos));
}

static void reserve(struct batch *b, size_t more)
{
    size_t need = WAL_PAGE_BYTES + wal_batch_span(b->body_bytes + more) + BATCH_SPARE_BYTES;
    if (need <= b->memory.cap)
        return;
    struct buf larger = {0};
    buf_reserve(&larger, need);
    uint8_t *records = larger.p + -(uintptr_t)larger.p % WAL_PAGE_BYTES;
    if (!batch_empty(b))
        memcpy(records, b->records, wal_batch_span(b->body_bytes));
    buf_fini(&b->memory);
    b->memory = larger;
    b->records = records;
}

static void put_bytes(struct batch *b, struct slice s)
{
    reserve(b, s.n);
    while (s.n > 0) {
        size_t n = min_u64(s.n, rest_of_record(b->body_bytes));
        memcpy(address_of(b, b->body_bytes), s.p, n);
        b->body_bytes += n;
        s = slice_skip(s, n);
    }
}

void batch_put_entry(struct batch *b, const struct wal_entry *e, uint64_t prev_term)
{
    if (e->index < b->first_index) {
        /* The new entry has a lower index than every entry in the batch, so it replaces them all.
         * Restart the batch at the new index. Otherwise, a segment that begins with this batch
         * would contain an index below the first index in its header. */
        struct wal_hard_state hard = b->hard;
        bool hard_changed = b->hard_changed;
        batch_begin(b, e->index, prev_term, hard);
        if (hard_changed)
            batch_put_hard_state(b, hard);
    }
    uint8_t item[WAL_ITEM_BYTES];
    wal_item_encode_entry(e, item);
    put_bytes(b, slice_of(item, sizeof(item)));
    put_bytes(b, e->body);
    b->entries = true;
    b->last_index = e->index;
}

void batch_put_hard_state(struct batch *b, struct wal_hard_state hs)
{
    uint8_t item[WAL_ITEM_BYTES];
    wal_item_encode_hard_state(hs, item);
    put_bytes(b, slice_of(item, sizeof(item)));
    b->hard = hs;
    b->hard_changed = true;
}

/* Decode the item (a log entry or a hard state) at offset pos of the batch's data. Its fixed-size
 * part may be split across two records. */
static struct wal_item item_at(const struct batch *b, size_t pos)
{
    uint8_t bytes[WAL_ITEM_BYTES];
    size_t first = min_u64(sizeof(bytes), rest_of_record(pos));
    memcpy(bytes, address_of(b, pos), first);
    memcpy(bytes + first, address_of(b, pos + first), sizeof(bytes) - first);
    struct wal_item item;
    enum rc rc = wal_item_parse(bytes, &item);
    must(rc == RC_OK);
    return item;
}

void batch_record_positions(const struct batch *b, struct offset_index *m, uint64_t seq,
                            uint64_t at)
{
    for (size_t pos = 0; pos < b->body_bytes;) {
        struct wal_item item = item_at(b, pos);
        uint64_t record = pos / WAL_RECORD_BODY_MAX;
        if (item.kind != WAL_ITEM_HARD_STATE)
            offset_index_add(m, &(struct wal_position){
                                    .index = item.entry.index,
                                    .seq = seq,
                                    .at = at + record * (WAL_HEAD_BYTES + WAL_RECORD_BODY_MAX),
                                    .skip = (uint32_t)(pos % WAL_RECORD_BODY_MAX),
                                });
        pos += WAL_ITEM_BYTES + item.entry.body.n;
    }
}
