#include "db/state/history.h"

#include "db/state/inner.h"

void history_add(struct history *h, struct history_mark mark)
{
    if (h->n == HISTORY_MARKS_MAX) {
        h->n--;
        memmove(&h->marks[1], &h->marks[2], (h->n - 1) * sizeof(mark));
    }
    h->marks[h->n++] = mark;
}

void history_encode(const struct history *h, struct buf *out)
{
    buf_append_u64(out, h->origin);
    buf_append_u8(out, (uint8_t)h->n);
    for (size_t i = 0; i < h->n; i++) {
        buf_append_u64(out, h->marks[i].index);
        buf_append_u64(out, h->marks[i].term);
        buf_append_u64(out, h->marks[i].nonce);
        buf_append_u64(out, h->marks[i].previous_term);
    }
}

void history_decode(struct rd *r, struct history *out)
{
    out->origin = rd_u64(r);
    size_t n = rd_u8(r);
    r->failed = r->failed || n > HISTORY_MARKS_MAX;
    for (out->n = 0; out->n < n && !r->failed; out->n++) {
        struct history_mark *mark = &out->marks[out->n];
        mark->index = rd_u64(r);
        mark->term = rd_u64(r);
        mark->nonce = rd_u64(r);
        mark->previous_term = rd_u64(r);
    }
}

void history_load(struct storage *storage, struct history *out)
{
    struct rd r = {0};
    r.failed = storage_get(storage, TABLE_META, SLICE_LIT(META_HISTORY), &r.in) != RC_OK;
    history_decode(&r, out);
    if (r.failed)
        *out = (struct history){.origin = HISTORY_UNKNOWN};
}

void history_store(struct state *s, const struct history *h)
{
    AUTO(buf_fini) struct buf row = {0};
    history_encode(h, &row);
    pending_put(&s->pending, TABLE_META, SLICE_LIT(META_HISTORY), buf_slice(&row));
}
