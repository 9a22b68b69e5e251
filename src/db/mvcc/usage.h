/* usage - reports how much of the key space each prefix uses.
 *
 * Keys are split at a delimiter, like file paths. The index has the totals for any prefix, so the
 * cost depends on the number of prefixes found, not on the number of keys they contain. */
#ifndef MOAT_DB_MVCC_USAGE_H
#define MOAT_DB_MVCC_USAGE_H

#include "db/mvcc/kv.h"

/* Maximum number of prefixes and keys that one usage_find examines. The remaining keys are reported
 * as one total, `unsplit`. */
#define USAGE_STEPS_MAX 10000u
/* usage_find stops once the prefixes that it has found exceed this many bytes. The remaining keys
 * are reported as one total, `unsplit`. */
#define USAGE_BYTES_MAX (1u << 20)
/* Maximum number of path components by which the `descend` option extends the requested prefix. A
 * limit is needed because each step copies the prefix, and a key may consist only of delimiters. */
#define USAGE_DESCENTS_MAX 100u

struct usage_group {
    struct buf prefix; /* the prefix, including its final delimiter */
    struct index_weight weight;
};

struct usage {
    /* The prefix whose keys were grouped. With `descend`, it may be longer than the requested
     * prefix. */
    struct buf prefix;
    struct index_weight total;
    struct index_weight direct;  /* keys with no further delimiter after the prefix */
    struct index_weight unsplit; /* keys after the last group, if a limit was reached */
    struct usage_group *groups;  /* sorted by prefix */
    size_t n;
};

struct usage_request {
    struct slice prefix;
    uint8_t delimiter;
    /* If all keys under the prefix share a longer prefix, group the keys under the longer prefix,
     * for example "/registry/" instead of "". */
    bool descend;
    /* Under the empty prefix, report each key without a delimiter as a group of its own. */
    bool name_keys;
    size_t groups_max;
};

void usage_find(const struct kv *kv, const struct usage_request *r, struct usage *out);
void usage_fini(struct usage *u);
/* Store in out the exclusive end of the range of keys that have this prefix. out is empty if the
 * range has no end. */
void usage_range_end(struct slice prefix, struct buf *out);
/* Sort the groups by size in bytes, largest first. Groups of equal size stay sorted by prefix. */
void usage_sort(struct usage *u);

/* Return the totals of the keys in [from, to). An empty `to` means no upper bound. */
struct index_weight usage_of_range(const struct kv *kv, struct slice from, struct slice to);

/* Sizes of a key-value pair, as index_weight counts them. */
struct put_usage {
    uint64_t before; /* 0 if the key does not exist */
    uint64_t after;
    /* The size after the put if the pair kept its revisions and its version. */
    uint64_t same_revisions;
};

/* Predict the effect of a put in the next transaction. `lease` is the key's current lease ID. */
struct put_usage usage_of_put(const struct kv *kv, const struct pb_put_request *r, int64_t lease);

#endif
