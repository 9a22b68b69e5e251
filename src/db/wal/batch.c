#include "db/wal/batch.h"

#include "core/base/must.h"

void batch_begin(struct batch *b, uint64_t next_index, uint64_t prev_term,
                 struct wal_hard_state hard)
{
    if (b->b.cap > BATCH_KEEP_BYTES && b->b.n < BATCH_KEEP_BYTES / 4)
        buf_fini(&b->b);
    buf_clear(&b->b);
    b->entries = b->hard_changed = false;
    b->first_index = next_index;
    b->prev_term = prev_term;
    b->last_index = next_index - 1;
    b->hard = hard;
}

void batch_fini(struct batch *b)
{
    buf_fini(&b->b);
}

void batch_put_entry(struct batch *b, const struct wal_entry *e, uint64_t prev_term)
{
    if (e->index < b->first_index) {
        /* All entries of the batch are replaced. Drop them, because a segment must not begin with a
         * higher index. */
        struct wal_hard_state hard = b->hard;
        bool hard_changed = b->hard_changed;
        batch_begin(b, e->index, prev_term, hard);
        if (hard_changed)
            batch_put_hard_state(b, hard);
    }
    wal_item_put_entry(&b->b, e);
    b->entries = true;
    b->last_index = e->index;
}

void batch_put_hard_state(struct batch *b, struct wal_hard_state hs)
{
    wal_item_put_hard_state(&b->b, hs);
    b->hard = hs;
    b->hard_changed = true;
}

void batch_record_positions(const struct batch *b, struct offset_index *m, uint64_t seq,
                            uint64_t at)
{
    const uint8_t *items = b->b.p;
    size_t n = batch_body_bytes(b);
    for (size_t pos = 0; pos < n;) {
        struct wal_item item;
        enum rc rc = wal_item_parse(items + pos, &item);
        must(rc == RC_OK);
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
