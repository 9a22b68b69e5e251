/* pack - reads revisions whose values share pages (docs/internals/formats/store.md, Packs).
 *
 * LMDB gives a large value whole pages of its own, which can double its size. Such values are
 * therefore concatenated into a pack, which is an additional row of table `key`. Each revision
 * keeps its row, which holds a reference to its part of the pack. Packs and references are not
 * visible outside this folder. pack_plan.h writes them. */
#ifndef MOAT_DB_LMDB_PACK_H
#define MOAT_DB_LMDB_PACK_H

#include "db/lmdb/btree.h"
#include "db/mvcc/stored_row.h"

/* A pack's key consists of the key of its first value, this byte, and the CRC32C of the keys of all
 * its values. Because of the CRC, an outdated reference cannot resolve to a newer pack that
 * replaced the original one. */
#define PACK_KEY_SUFFIX '+'
#define PACK_KEY_LEN    (REVISION_KEY_LEN + 1 + 4)
#define PACK_REF_LEN    35

/* The location of a revision's value within a pack. */
struct pack_ref {
    struct slice pack; /* the pack's key */
    uint32_t at;
    uint32_t n;
};

static inline bool pack_is_key(struct slice key)
{
    return key.n == PACK_KEY_LEN && key.p[REVISION_KEY_LEN] == PACK_KEY_SUFFIX;
}

void pack_ref_store(struct slice key, const struct pack_ref *ref, uint8_t out[PACK_REF_LEN]);
/* Parse a reference to a pack. Returns false unless the row is an intact reference. A damaged
 * reference is therefore treated as an ordinary value, and fails that value's checksum later. */
bool pack_ref_parse(struct slice key, struct slice stored, struct pack_ref *out);
/* Get the value that `ref` refers to from the pack. Returns false if the pack is too short. */
bool pack_value(struct slice pack, const struct pack_ref *ref, struct slice *value);

/* A pack begins with a header that lists the keys of its values, so that the values can be moved to
 * another pack. `keys` holds these keys concatenated. pack_header_parse returns false if the header
 * is damaged. */
void pack_key_store(struct slice keys, uint8_t out[PACK_KEY_LEN]);
size_t pack_header_len(size_t members);
void pack_header_store(struct slice key, struct slice keys, uint8_t *out);
bool pack_header_parse(struct slice key, struct slice pack, struct slice *keys);
/* If the bytes begin with an intact header, derive the pack's key from it and return true. */
bool pack_recognize(struct slice bytes, uint8_t key[PACK_KEY_LEN]);

/* Resolves references. Neighboring rows usually share a pack, so the last pack is remembered. Set
 * `tree`, and leave the other fields zero. */
struct pack_reader {
    const struct btree *tree;
    uint8_t key[PACK_KEY_LEN];
    struct page_row pack;
    uint64_t page; /* page on which the last resolved value begins; 0 if it was not packed */
};

/* If *value is a reference, replace it with the value that it refers to. */
MUST_USE enum rc pack_resolve(struct pack_reader *r, struct slice key, struct slice *value);

/* Like btree_get and btree_scan, but for table `key`: resolve references, and skip the pack
 * rows. */
MUST_USE enum rc pack_get(const struct btree *t, struct slice key, struct slice *value);
MUST_USE enum rc pack_scan(const struct btree *t, struct slice from,
                           bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);

/* Report that the pack of this revision, or with this key, is damaged. Returns RC_CORRUPT. */
enum rc pack_report(const struct btree *t, struct slice key);

#endif
