/* format - encodes and parses WAL segment headers, record headers and items
 * (docs/internals/formats/wal.md).
 *
 * This module does no file I/O. Sizes and offsets are in bytes; integers are little-endian. */
#ifndef MOAT_DB_WAL_FORMAT_H
#define MOAT_DB_WAL_FORMAT_H

#include "core/base/buf.h"
#include "core/base/cc.h"
#include "db/wal/wal.h"

#define WAL_FORMAT_VERSION  1
#define WAL_HEADER_BYTES    4096 /* size of a segment header */
#define WAL_HEAD_BYTES      24   /* size of a record header */
#define WAL_ITEM_BYTES      24   /* size of an item, excluding its data */
#define WAL_RECORD_BODY_MAX (256u << 10)
#define WAL_PAGE_BYTES      4096u /* the unit in which disks lose data */
#define WAL_ALIGN           8     /* alignment of records */

/* Size of a segment's file name: 16 hex digits, ".seg" and the terminating zero. */
#define WAL_NAME_BYTES 21

#define WAL_SEGMENT_RESET 1u /* header flag: all earlier segments are obsolete */

struct wal_header {
    uint32_t version;
    uint32_t flags;
    uint64_t cluster_id;
    uint64_t member_id;
    uint64_t seq;
    uint64_t salt;
    uint64_t size;
    uint64_t batch; /* number of the segment's first batch */
    uint64_t first_index;
    uint64_t prev_term;
    struct wal_hard_state hard; /* hard state before the first batch */
    uint64_t prev_end;          /* end offset of the previous segment's records */
};

struct wal_head {
    uint64_t batch;
    uint32_t len;  /* length of the body */
    uint32_t part; /* number of the record within its batch */
    bool last;     /* this is the batch's last record */
    uint32_t body_crc;
};

/* The kind number of a WAL item that holds the Raft hard state (term and vote). Smaller numbers are
 * values of enum wal_entry_kind. */
#define WAL_ITEM_HARD_STATE 16u

struct wal_item {
    uint32_t kind;
    struct wal_entry entry;     /* set if the item is an entry */
    struct wal_hard_state hard; /* set if kind is WAL_ITEM_HARD_STATE */
};

static inline uint64_t wal_align(uint64_t n)
{
    return (n + WAL_ALIGN - 1) & ~(uint64_t)(WAL_ALIGN - 1);
}

/* Return the space that a batch with body_bytes of items occupies in a segment. */
uint64_t wal_batch_span(uint64_t body_bytes);

void wal_header_encode(const struct wal_header *h, uint8_t out[WAL_HEADER_BYTES]);

/* Parse a segment header. Returns RC_CORRUPT if the magic number or checksum is wrong. Returns
 * RC_VERSION, with out->version set, if the format version is newer than this program's. */
MUST_USE enum rc wal_header_parse(const uint8_t in[WAL_HEADER_BYTES], struct wal_header *out);

/* Return the checksum seed for the record at offset `at`. */
uint32_t wal_seed(const struct wal_header *h, uint64_t at);

/* Compute head->body_crc and write the record header to out. The body must directly follow the
 * header in memory. */
void wal_head_encode(uint32_t seed, struct wal_head *head, uint8_t *out);

/* Parse a record header. Returns false if its checksum is wrong or a field exceeds its limit. */
bool wal_head_parse(uint32_t seed, const uint8_t in[WAL_HEAD_BYTES], struct wal_head *out);

bool wal_body_ok(uint32_t seed, const struct wal_head *head, struct slice body);

/* Encode the fixed-size part of an item. An entry's body must follow it. */
void wal_item_encode_entry(const struct wal_entry *e, uint8_t out[WAL_ITEM_BYTES]);
void wal_item_encode_hard_state(struct wal_hard_state hs, uint8_t out[WAL_ITEM_BYTES]);

/* Parse the fixed-size part of an item. For an entry, this sets body.n but not body.p. Returns
 * RC_CORRUPT for invalid input. */
MUST_USE enum rc wal_item_parse(const uint8_t in[WAL_ITEM_BYTES], struct wal_item *out);

void wal_segment_name(uint64_t seq, char out[WAL_NAME_BYTES]);
bool wal_segment_name_parse(const char *name, uint64_t *seq);
bool wal_name_is_etcds(const char *name);

#endif
