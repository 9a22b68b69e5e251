#include "db/mvcc/write_buffer.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/wr.h"
#include "wire/kv_codec.h"

#include <stdlib.h>

#define BLOCKS_MIN 4u

struct write_buffer_chunk {
    size_t used;
    size_t size;
    size_t entries; /* number of entries whose bytes are in this chunk */
    uint8_t bytes[];
};

void write_buffer_fini(struct write_buffer *r)
{
    write_buffer_pop(r, r->n);
    for (size_t i = 0; i < r->cap; i++)
        free(r->blocks[i]);
    free(r->filling);
    free(r->spare);
    free(r->spare_block);
    free(r->blocks);
    *r = (struct write_buffer){0};
}

static struct write_buffer_entry **block_of(const struct write_buffer *r, size_t number)
{
    return &r->blocks[number / WRITE_BUFFER_BLOCK & (r->cap - 1)];
}

static struct write_buffer_entry *slot(const struct write_buffer *r, size_t i)
{
    return &(*block_of(r, r->head + i))[(r->head + i) % WRITE_BUFFER_BLOCK];
}

static bool is_reserved(const struct write_buffer *r, size_t i)
{
    return r->head + i - r->reserved.next < r->reserved.n;
}

static struct revision revision_at(const struct write_buffer *r, size_t i)
{
    if (!is_reserved(r, i))
        return slot(r, i)->rev;
    struct revision first = r->reserved.rev;
    return (struct revision){first.main, first.sub + (int64_t)(r->head + i - r->reserved.next)};
}

/* Grow the array of block pointers. The blocks themselves do not move. */
static void grow(struct write_buffer *r, size_t blocks)
{
    struct write_buffer old = *r;
    r->cap = old.cap ? old.cap : BLOCKS_MIN;
    while (r->cap < blocks)
        r->cap *= 2;
    r->blocks = mem_calloc(r->cap, sizeof(struct write_buffer_entry *));
    for (size_t i = 0; i < old.cap; i++)
        *block_of(r, r->head + i * WRITE_BUFFER_BLOCK) =
            *block_of(&old, r->head + i * WRITE_BUFFER_BLOCK);
    free(old.blocks);
}

/* Return slot i for a new entry, and allocate its block if necessary. */
static struct write_buffer_entry *new_slot(struct write_buffer *r, size_t i)
{
    size_t blocks = (r->head + i) / WRITE_BUFFER_BLOCK - r->head / WRITE_BUFFER_BLOCK + 1;
    if (blocks > r->cap)
        grow(r, blocks);
    struct write_buffer_entry **block = block_of(r, r->head + i);
    if (!*block) {
        *block = r->spare_block ? r->spare_block : mem_alloc(WRITE_BUFFER_BLOCK * sizeof(**block));
        r->spare_block = NULL;
    }
    return slot(r, i);
}

static void release_chunk(struct write_buffer *r, struct write_buffer_chunk *c)
{
    if (c == r->filling) {
        c->used = 0;
        return;
    }
    if (!r->spare && c->size == WRITE_BUFFER_CHUNK_BYTES) {
        c->used = 0;
        r->spare = c;
        return;
    }
    free(c);
}

static struct write_buffer_chunk *chunk_with_room(struct write_buffer *r, size_t n)
{
    struct write_buffer_chunk *c = r->filling;
    if (c && c->size - c->used >= n)
        return c;
    if (c && c->entries == 0)
        free(c);
    r->filling = NULL; /* the old chunk is freed when its last entry is released */
    if (n <= WRITE_BUFFER_CHUNK_BYTES && r->spare) {
        c = r->spare;
        r->spare = NULL;
    } else {
        size_t size = n > WRITE_BUFFER_CHUNK_BYTES ? n : WRITE_BUFFER_CHUNK_BYTES;
        c = mem_alloc(sizeof(*c) + size);
        c->used = c->entries = 0;
        c->size = size;
    }
    r->filling = c;
    return c;
}

static struct write_buffer_entry *write(struct write_buffer *r, size_t i, struct revision rev,
                                        bool tombstone, uint32_t value_len)
{
    must(r->n == 0 || is_reserved(r, i) || revision_cmp(revision_at(r, r->n - 1), rev) < 0);
    uint32_t key_len = tombstone ? REVISION_TOMBSTONE_LEN : REVISION_KEY_LEN;
    size_t len = (size_t)key_len + value_len + STORED_CRC_LEN;
    struct write_buffer_chunk *c = chunk_with_room(r, REVISION_TOMBSTONE_LEN + len);
    struct write_buffer_entry *e = new_slot(r, i);
    *e = (struct write_buffer_entry){.rev = rev,
                                     .bytes = c->bytes + c->used,
                                     .key_len = key_len,
                                     .value_len = value_len,
                                     .chunk = c};
    revision_key_store(e->bytes, rev, tombstone);
    c->used += len;
    c->entries++;
    return e;
}

static size_t entry_len(const struct write_buffer_entry *e)
{
    return (size_t)e->key_len + e->value_len + STORED_CRC_LEN;
}

static void seal(const struct write_buffer *r, struct write_buffer_entry *e)
{
    uint32_t crc = crc32c(0, write_buffer_entry_value(e));
    if (r->checksum_revisions)
        crc ^= revision_hash(e->rev, e->key_len == REVISION_TOMBSTONE_LEN);
    store_u32(e->bytes + e->key_len + e->value_len, crc);
}

uint8_t *write_buffer_push(struct write_buffer *r, struct revision rev, bool tombstone,
                           uint32_t value_len)
{
    struct write_buffer_entry *e = write(r, r->n, rev, tombstone, value_len);
    write_buffer_publish(r, 1, entry_len(e));
    return e->bytes + e->key_len;
}

void write_buffer_seal_last(struct write_buffer *r)
{
    seal(r, slot(r, r->n - 1));
}

static size_t write_tombstone(struct write_buffer *r, size_t i, struct revision rev,
                              struct slice key)
{
    struct pb_key_value pair = {.key = key};
    struct write_buffer_entry *e = write(r, i, rev, true, (uint32_t)codec_key_value_len(&pair));
    codec_key_value_store(e->bytes + e->key_len, &pair);
    seal(r, e);
    return entry_len(e);
}

size_t write_buffer_stage_tombstone(struct write_buffer *r, size_t ahead, struct revision rev,
                                    struct slice key)
{
    return write_tombstone(r, r->n + ahead, rev, key);
}

struct slice write_buffer_staged_key(const struct write_buffer *r, size_t ahead)
{
    struct pb_key_value pair;
    enum rc rc = codec_key_value_parse(write_buffer_entry_value(slot(r, r->n + ahead)), &pair);
    must(rc == RC_OK);
    return pair.key;
}

void write_buffer_publish(struct write_buffer *r, size_t n, size_t bytes)
{
    r->n += n;
    r->bytes += bytes;
}

void write_buffer_reserve(struct write_buffer *r, struct revision first, size_t n)
{
    must(r->reserved.n == 0 && (r->n == 0 || revision_cmp(revision_at(r, r->n - 1), first) < 0));
    r->reserved.next = r->head + r->n;
    r->reserved.n = n;
    r->reserved.rev = first;
    r->n += n;
}

struct revision write_buffer_fill(struct write_buffer *r, struct slice key)
{
    must(r->reserved.n > 0);
    struct revision rev = r->reserved.rev;
    r->bytes += write_tombstone(r, r->reserved.next - r->head, rev, key);
    r->reserved.next++;
    r->reserved.n--;
    r->reserved.rev.sub++;
    return rev;
}

size_t write_buffer_seek(const struct write_buffer *r, struct revision rev)
{
    size_t lo = 0;
    size_t hi = r->n;
    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        if (revision_cmp(revision_at(r, mid), rev) < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}

const struct write_buffer_entry *write_buffer_find(const struct write_buffer *r,
                                                   struct revision rev)
{
    size_t i = write_buffer_seek(r, rev);
    return i < r->n && revision_cmp(revision_at(r, i), rev) == 0 ? write_buffer_at(r, i) : NULL;
}

const struct write_buffer_entry *write_buffer_at(const struct write_buffer *r, size_t i)
{
    must(i < r->n && !is_reserved(r, i));
    return slot(r, i);
}

static void release(struct write_buffer *r, const struct write_buffer_entry *e)
{
    if (--e->chunk->entries == 0)
        release_chunk(r, e->chunk);
}

void write_buffer_unstage(struct write_buffer *r, size_t ahead, size_t n)
{
    for (size_t i = 0; i < n; i++)
        release(r, slot(r, r->n + ahead + i));
}

static void release_block(struct write_buffer *r, struct write_buffer_entry **block)
{
    if (r->spare_block)
        free(*block);
    else
        r->spare_block = *block;
    *block = NULL;
}

void write_buffer_pop(struct write_buffer *r, size_t n)
{
    must(n <= r->n && (r->reserved.n == 0 || r->head + n <= r->reserved.next));
    for (size_t i = 0; i < n; i++) {
        const struct write_buffer_entry *e = slot(r, 0);
        r->bytes -= entry_len(e);
        release(r, e);
        r->n--;
        if (++r->head % WRITE_BUFFER_BLOCK == 0)
            release_block(r, block_of(r, r->head - 1));
    }
}

void write_buffer_part(const struct write_buffer *r, size_t from, struct write_buffer_part *out)
{
    must(from <= r->n && r->reserved.n == 0);
    size_t first = (r->head + from) % WRITE_BUFFER_BLOCK;
    size_t blocks = (first + r->n - from + WRITE_BUFFER_BLOCK - 1) / WRITE_BUFFER_BLOCK;
    *out = (struct write_buffer_part){mem_calloc(blocks + 1, sizeof(struct write_buffer_entry *)),
                                      first, r->n - from};
    for (size_t i = 0; i < blocks; i++)
        out->blocks[i] = *block_of(r, r->head + from + i * WRITE_BUFFER_BLOCK);
}
