/* live_keys - lists the keys that exist at the end of a history.
 *
 * The memory needed depends on the number of these keys, and not on their values or on the length
 * of the history. */
#ifndef MOAT_BACKUP_COMPARE_LIVE_KEYS_H
#define MOAT_BACKUP_COMPARE_LIVE_KEYS_H

#include "core/base/err.h"
#include "wire/etcd.h"

struct live_key {
    struct slice key;
    struct slice encoded; /* the KeyValue */
    uint64_t row;         /* the position in the history */
    bool deleted;         /* false in a finished list */
};

/* Initialize it as {.prefix = ...}. The slices point into the rows that were added. */
struct live_keys {
    struct slice prefix; /* other keys are ignored */
    struct live_key *v;  /* sorted by key after live_keys_finish */
    size_t n;
    size_t cap;
    uint64_t rows;
    int64_t reached; /* the revision of the last valid row */
    bool damaged;
};

/* Add the next row of etcd's bucket `key`. This is a callback for bbolt_rows or backup_image_keys,
 * and returns false if the row is damaged. */
bool live_keys_add_row(void *keys, struct slice revision, struct slice key_value);
/* Returns RC_CORRUPT if a row was damaged. */
MUST_USE enum rc live_keys_finish(struct live_keys *keys, struct err *err);
void live_keys_fini(struct live_keys *keys);

struct pb_key_value live_key_decode(const struct live_key *k);

#endif
