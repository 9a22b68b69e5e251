/* write_buffer - the revisions that storage does not hold yet, in order.
 *
 * A change is added to the index and to the ring at once, and reaches storage with the next batch.
 * Until then reads find the revision here (docs/internals/architecture.md, Storage). An entry's
 * bytes are exactly what storage will hold: revision key, then encoded KeyValue and its CRC32C. The
 * bytes lie in chunks that are freed as a whole, so that the heap does not fragment; the entries
 * lie in blocks, so that growing moves none of them.
 *
 * Entries may be written ahead of their turn, behind those that count: nobody sees them until
 * ring_take. */
#ifndef MOAT_DB_MVCC_WRITE_BUFFER_H
#define MOAT_DB_MVCC_WRITE_BUFFER_H

#include "db/mvcc/index.h"

#define REVISION_KEY_LEN       17 /* big-endian main, '_', big-endian sub: etcd's bucket key */
#define REVISION_TOMBSTONE_LEN 18 /* … and 't' */
#define STORED_CRC_LEN         4  /* little-endian CRC32C behind each stored KeyValue */
#define RING_CHUNK_BYTES       (256u << 10)
#define RING_BLOCK             1024u /* entries, a power of two */

struct ring_chunk;

struct ring_entry {
    struct revision rev;
    uint8_t *bytes; /* revision key, then value, then CRC */
    uint32_t key_len;
    uint32_t value_len; /* without the CRC */
    struct ring_chunk *chunk;
};

struct ring {
    struct ring_entry **blocks; /* circular, cap a power of two */
    size_t cap;
    size_t head; /* the number of the oldest entry here, counted over all entries ever */
    size_t n;
    size_t bytes; /* of all entries: the size of the unflushed data */
    struct ring_chunk *filling;
    /* An empty chunk kept for reuse, so that a steady load allocates nothing … */
    struct ring_chunk *spare;
    struct ring_entry *spare_block; /* … and a block */
};

void ring_fini(struct ring *r);

/* Append a revision greater than all before, with room for a value of value_len bytes; returns
 * where to write the value. Then call ring_seal_last, which adds the CRC. */
uint8_t *ring_push(struct ring *r, struct revision rev, bool tombstone, uint32_t value_len);
void ring_seal_last(struct ring *r);

/* Write a tombstone of the key ahead of its turn, as the entry `ahead` places behind the next one.
 * Returns the bytes it takes. */
size_t ring_end_ahead(struct ring *r, size_t ahead, struct revision rev, struct slice key);
/* The next n entries, of this many bytes, were written ahead: they count from now on. */
void ring_take(struct ring *r, size_t n, size_t bytes);
/* Drop n entries that were written ahead, the first of them `ahead` places behind the next one. */
void ring_forget(struct ring *r, size_t ahead, size_t n);

/* The entry of that revision, or NULL. */
const struct ring_entry *ring_find(const struct ring *r, struct revision rev);

/* Which entry is the first at or after that revision; r->n if there is none. */
size_t ring_from(const struct ring *r, struct revision rev);

/* The i-th oldest entry, i < r->n. */
const struct ring_entry *ring_at(const struct ring *r, size_t i);

/* Drop the n oldest entries: storage holds them now. */
void ring_pop(struct ring *r, size_t n);

/* Entries that another thread may read until they are popped; the ring may grow meanwhile. */
struct ring_part {
    struct ring_entry **blocks; /* to be freed */
    size_t first;               /* of the first block's entries */
    size_t n;
};
void ring_part(const struct ring *r, size_t from, struct ring_part *out); /* up to the newest */
static inline const struct ring_entry *ring_part_at(const struct ring_part *p, size_t i)
{
    return &p->blocks[(p->first + i) / RING_BLOCK][(p->first + i) % RING_BLOCK];
}

void revision_key_store(uint8_t out[REVISION_TOMBSTONE_LEN], struct revision rev, bool tombstone);
MUST_USE enum rc revision_key_parse(struct slice key, struct revision *rev, bool *tombstone);

/* A stored value without its CRC, checked. RC_CORRUPT. */
MUST_USE enum rc stored_value(struct slice stored, struct slice *value);

static inline struct slice ring_entry_key(const struct ring_entry *e)
{
    return (struct slice){e->bytes, e->key_len};
}

static inline struct slice ring_entry_value(const struct ring_entry *e)
{
    return (struct slice){e->bytes + e->key_len, e->value_len};
}

/* The value with its CRC, as storage gets it. */
static inline struct slice ring_entry_stored(const struct ring_entry *e)
{
    return (struct slice){e->bytes + e->key_len, e->value_len + STORED_CRC_LEN};
}

#endif
