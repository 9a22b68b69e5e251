#include "db/wal/append.h"

#include "core/base/compare.h"
#include "core/base/must.h"
#include "db/wal/access.h"

#include <string.h>

/* While a large batch is being copied to the output buffer, the buffer is written to the file each
 * time it reaches this size. */
#define WRITE_BYTES   (1u << 20)
#define WITNESS_BYTES (WAL_HEAD_BYTES + WAL_ALIGN)
#define BYTE_RECORD   (WAL_HEAD_BYTES + WAL_ALIGN) /* size of a record with a one-byte body */
/* Minimum size of the padding after a batch, in bytes. put_padding can produce this size, and every
 * larger multiple of WAL_ALIGN. */
#define GAP_MIN (2 * BYTE_RECORD + WAL_HEAD_BYTES + WAL_ITEM_BYTES)

_Static_assert(WAL_PAGE_BYTES % DISK_DIRECT_ALIGN == 0, "pages can be written directly");

/* Bytes that wait to be written. */
struct output {
    struct appender *to;
    uint8_t *p;
    size_t n;
    uint64_t at; /* file offset of p[0]; page-aligned */
    /* the header of the next record: its batch number, and its number within the batch */
    struct wal_head next;
};

static uint64_t round_up(uint64_t at)
{
    return (at + WAL_PAGE_BYTES - 1) / WAL_PAGE_BYTES * WAL_PAGE_BYTES;
}

/* Prepare a page-aligned buffer for a batch of `span` bytes. Only whole pages are written, so the
 * buffer starts with the bytes that are already in the file's last, partly filled page. It also has
 * room for the records that may follow the batch (see put_padding and put_witness). */
static struct output output_begin(struct appender *a, uint64_t span)
{
    size_t shared = a->end % WAL_PAGE_BYTES;
    buf_reserve(&a->memory,
                min_u64(span, WRITE_BYTES + WAL_RECORD_BODY_MAX) + (size_t)5 * WAL_PAGE_BYTES);
    uint8_t *p = a->memory.p + -(uintptr_t)a->memory.p % WAL_PAGE_BYTES;
    memcpy(p, a->page, shared);
    return (struct output){.to = a, .p = p, .n = shared, .at = a->end - shared};
}

static void put_zeros(struct output *o, uint64_t until)
{
    memset(o->p + o->n, 0, until - o->at - o->n);
    o->n = until - o->at;
}

static void put_record(struct output *o, struct slice body, bool last)
{
    uint64_t at = o->at + o->n;
    o->next.len = (uint32_t)body.n;
    o->next.last = last;
    uint8_t *to = o->p + o->n + WAL_HEAD_BYTES;
    if (to != body.p)
        memcpy(to, body.p, body.n);
    wal_head_encode(wal_seed(&o->to->header, at), &o->next, o->p + o->n);
    o->next.part++;
    o->n += WAL_HEAD_BYTES + body.n;
    put_zeros(o, o->at + wal_align(o->n));
}

/* Write the complete pages, and keep the rest. */
static enum rc write_pages(struct output *o)
{
    size_t n = o->n - o->n % WAL_PAGE_BYTES;
    struct slice pages = slice_of(o->p, min_u64(n, o->to->header.size - o->at));
    enum rc rc = wal_file_pwrite(o->to->env, o->to->file, pages, o->at);
    o->n -= n;
    o->at += n;
    memmove(o->p, o->p + n, o->n);
    return rc;
}

/* Return how many bytes of padding extend a batch of `span` bytes to the end of its last page, or 0
 * for no padding. A batch smaller than APPEND_PAD_BYTES is padded only if the rest of the page is
 * too small for another batch of its size. */
static size_t padding_of(const struct appender *a, uint64_t span)
{
    uint64_t end = a->end + span;
    uint64_t gap = round_up(end) - end;
    bool wanted = span >= APPEND_PAD_BYTES || gap < span + GAP_MIN;
    return wanted && gap >= GAP_MIN && end + gap <= a->header.size ? gap : 0;
}

/* Write exactly `gap` bytes of padding. The WAL format has no record type for padding, so the
 * padding is a record with copies of the Raft hard state (term and vote), 24 bytes each.
 *
 * If `gap` is not a multiple of 24, then 8 or 16 bytes remain. To fill them, move the first one or
 * two bytes of that record's body into separate one-byte records. Each one-byte record takes 32
 * bytes, so it replaces one copy and fills 8 more bytes. */
static void put_padding(struct output *o, size_t gap, struct wal_hard_state hard)
{
    AUTO(buf_fini) struct buf items = {0};
    size_t singles = gap % WAL_ITEM_BYTES / WAL_ALIGN;
    buf_reserve(&items, gap);
    while (singles * BYTE_RECORD + WAL_HEAD_BYTES + items.n < gap)
        wal_item_encode_hard_state(hard, buf_extend(&items, WAL_ITEM_BYTES));
    for (size_t i = 0; i < singles; i++)
        put_record(o, slice_of(items.p + i, 1), false);
    put_record(o, slice_skip(buf_slice(&items), singles), true);
    must(o->n % WAL_PAGE_BYTES == 0);
}

/* Write a "witness" if one is needed: a dummy record that carries this batch's number and lies in a
 * later page than the start of the batch. Returns the offset of the newest witness.
 *
 * Several small batches can share a page. If the disk later loses that page, recovery could mistake
 * the loss for an interrupted last write, and drop durable batches. The witness survives, and
 * proves that the batches before this one had been written completely. One witness is enough for
 * all batches that begin in the same page. */
static uint64_t put_witness(struct output *o, bool padded)
{
    static const uint8_t body[WAL_ALIGN];
    const struct appender *a = o->to;
    uint64_t next_page = round_up(a->end);
    uint64_t at = max_u64(o->at + o->n, next_page);
    bool is_proven = a->witness_at >= at || (padded && at > next_page);
    if (next_page == a->end || is_proven)
        return a->witness_at;
    put_zeros(o, at);
    o->next.part = INT32_MAX;
    put_record(o, slice_of(body, sizeof(body)), false);
    return at;
}

bool append_fits(const struct wal_header *h, uint64_t at, uint64_t span)
{
    if (at % WAL_PAGE_BYTES == 0)
        return at + span <= h->size;
    return max_u64(at + span + WAL_HEAD_BYTES, round_up(at)) + WITNESS_BYTES <= h->size;
}

enum rc appender_write(struct appender *a, const struct batch *b, uint64_t number)
{
    uint64_t span = wal_batch_span(batch_body_bytes(b));
    must(!batch_empty(b) && append_fits(&a->header, a->end, span));
    size_t padding = padding_of(a, span);
    uint64_t end = a->end + span + padding;
    /* A batch that starts at a page boundary shares no page with the previous batch, so it is
     * written directly from b->records. It must then be written in one piece, because write_pages
     * moves any unwritten bytes to the start of the buffer, which would overwrite the batch. */
    bool in_place = a->end % WAL_PAGE_BYTES == 0;
    struct output o =
        in_place ? (struct output){.to = a, .p = b->records, .at = a->end} : output_begin(a, span);
    o.next.batch = number;
    size_t pos = 0;
    for (; batch_body_bytes(b) - pos > WAL_RECORD_BODY_MAX; pos += WAL_RECORD_BODY_MAX) {
        put_record(&o, batch_body_from(b, pos), false);
        enum rc rc = !in_place && o.n >= WRITE_BYTES ? write_pages(&o) : RC_OK;
        if (rc != RC_OK)
            return rc;
    }
    put_record(&o, batch_body_from(b, pos), padding == 0);
    if (padding > 0)
        put_padding(&o, padding, b->hard);

    size_t shared = end % WAL_PAGE_BYTES;
    const uint8_t *last_page = o.p + o.n - shared;
    if (shared > 0)
        put_zeros(&o, end + WAL_HEAD_BYTES);
    uint64_t witness_at = put_witness(&o, padding > 0);
    put_zeros(&o, round_up(o.at + o.n));
    enum rc rc = write_pages(&o);
    if (rc != RC_OK)
        return rc;
    memcpy(a->page, last_page, shared);
    a->end = end;
    a->witness_at = witness_at;
    return RC_OK;
}

enum rc appender_open(struct appender *a, struct env *env, struct file *f, struct file *readable,
                      const struct wal_header *h, uint64_t end)
{
    *a = (struct appender){.env = env, .file = f, .header = *h, .end = end, .memory = a->memory};
    if (end > 0) {
        size_t shared = end % WAL_PAGE_BYTES;
        size_t got = 0;
        enum rc rc = file_pread(readable, a->page, shared, end - shared, &got);
        return rc == RC_OK && got < shared ? RC_IO : rc;
    }
    struct output o = output_begin(a, 0);
    wal_header_encode(h, o.p);
    a->end = o.n = WAL_HEADER_BYTES;
    return write_pages(&o);
}

void appender_fini(struct appender *a)
{
    buf_fini(&a->memory);
}
