/* write_buffer - the revisions that are not in storage yet, in order.
 *
 * A change is added to the index and the write buffer at once, and is written to storage with the
 * next batch. Until then, reads find it here (docs/internals/architecture.md, Storage). An entry's
 * bytes are exactly what storage will hold: the revision key, the encoded KeyValue and its CRC32C.
 * The bytes are kept in chunks that are freed as a whole, to avoid heap fragmentation. The entries
 * are kept in blocks, so they do not move when the buffer grows.
 *
 * Tombstones can be staged after the last entry. Staged entries are invisible until
 * write_buffer_publish. Entries can also be reserved for tombstones that are written later. */
#ifndef MOAT_DB_MVCC_WRITE_BUFFER_H
#define MOAT_DB_MVCC_WRITE_BUFFER_H

#include "db/mvcc/stored_row.h"

#define WRITE_BUFFER_CHUNK_BYTES (256u << 10)
#define WRITE_BUFFER_BLOCK       1024u /* entries per block; a power of two */

struct write_buffer_chunk;

struct write_buffer_entry {
    struct revision rev;
    uint8_t *bytes; /* the revision key, the value and the CRC */
    uint32_t key_len;
    uint32_t value_len; /* length of the value without its CRC */
    struct write_buffer_chunk *chunk;
};

struct write_buffer {
    struct write_buffer_entry **blocks; /* circular array of `cap` blocks; cap is a power of two */
    size_t cap;
    size_t head; /* sequence number of the oldest entry */
    size_t n;
    size_t bytes;            /* total size of all entries */
    bool checksum_revisions; /* the checksums of new entries cover their revisions */
    struct write_buffer_chunk *filling;
    /* An empty chunk that is kept for reuse, so that a steady load needs no allocations. */
    struct write_buffer_chunk *spare;
    struct write_buffer_entry *spare_block; /* an empty block kept for reuse */
    struct {
        size_t next;         /* sequence number of the first entry */
        size_t n;            /* number of reserved entries; they are included in write_buffer.n */
        struct revision rev; /* revision of the first entry */
    } reserved;              /* the entries that are reserved and not yet written */
};

void write_buffer_fini(struct write_buffer *r);

/* Append an entry for rev, which must be greater than all earlier revisions. Returns the address at
 * which the caller writes value_len bytes of value. Then call write_buffer_seal_last to add the
 * CRC. */
uint8_t *write_buffer_push(struct write_buffer *r, struct revision rev, bool tombstone,
                           uint32_t value_len);
void write_buffer_seal_last(struct write_buffer *r);

/* Write a tombstone for the key into the buffer, `ahead` positions after the next free entry,
 * without making it visible to readers yet. Returns the tombstone's size in bytes. */
size_t write_buffer_stage_tombstone(struct write_buffer *r, size_t ahead, struct revision rev,
                                    struct slice key);
/* Return the key of the tombstone that was staged `ahead` positions after the next free entry. */
struct slice write_buffer_staged_key(const struct write_buffer *r, size_t ahead);
/* Make the next n staged entries visible. `bytes` is their total size. */
void write_buffer_publish(struct write_buffer *r, size_t n, size_t bytes);
/* Discard n staged entries, starting `ahead` positions after the next free entry. */
void write_buffer_unstage(struct write_buffer *r, size_t ahead, size_t n);

/* Append n entries, from revision `first` on, without writing them. Other entries may be appended
 * after them. A reserved entry must not be read, popped or flushed before it is written. */
void write_buffer_reserve(struct write_buffer *r, struct revision first, size_t n);
/* Write the first reserved entry as a tombstone for the key, and return its revision. */
struct revision write_buffer_fill(struct write_buffer *r, struct slice key);

/* Return the entry for rev, or NULL. */
const struct write_buffer_entry *write_buffer_find(const struct write_buffer *r,
                                                   struct revision rev);

/* Return the position of the first entry at or after rev, or r->n if there is none. */
size_t write_buffer_seek(const struct write_buffer *r, struct revision rev);

/* Return the i-th oldest entry. Requires i < r->n. */
const struct write_buffer_entry *write_buffer_at(const struct write_buffer *r, size_t i);

/* Drop the n oldest entries, after they have been written to storage. */
void write_buffer_pop(struct write_buffer *r, size_t n);

/* A sequence of entries that another thread may read until they are popped. The write buffer may
 * grow meanwhile. */
struct write_buffer_part {
    struct write_buffer_entry **blocks; /* the caller frees this array */
    size_t first;                       /* position of the first entry in the first block */
    size_t n;
};
/* Get the entries from position `from` to the newest. */
void write_buffer_part(const struct write_buffer *r, size_t from, struct write_buffer_part *out);
static inline const struct write_buffer_entry *
write_buffer_part_at(const struct write_buffer_part *p, size_t i)
{
    return &p->blocks[(p->first + i) / WRITE_BUFFER_BLOCK][(p->first + i) % WRITE_BUFFER_BLOCK];
}

static inline struct slice write_buffer_entry_key(const struct write_buffer_entry *e)
{
    return (struct slice){e->bytes, e->key_len};
}

static inline struct slice write_buffer_entry_value(const struct write_buffer_entry *e)
{
    return (struct slice){e->bytes + e->key_len, e->value_len};
}

/* Return the entry's value followed by its CRC, as it is written to storage. */
static inline struct slice write_buffer_entry_stored(const struct write_buffer_entry *e)
{
    return (struct slice){e->bytes + e->key_len, e->value_len + STORED_CRC_LEN};
}

#endif
