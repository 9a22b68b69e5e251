/* history - identifies the Raft history that a database belongs to.
 *
 * Cluster and member IDs are derived from flags, as in etcd, so they cannot distinguish two
 * clusters that were bootstrapped with the same flags. Raft identifies an entry by index and term,
 * which is sound only if no member forgets a vote. Each leader therefore puts a random number, the
 * "term mark", in the barrier entry that starts its term. Two logs with different marks for the
 * same term have different histories.
 *
 * The state keeps its first mark, which identifies the bootstrap, and the newest marks. They are
 * stored with the applied index and are included in snapshots sent to other members
 * (docs/internals/formats/store.md). A release that ignores marks leaves gaps, but never a wrong
 * mark. */
#ifndef MOAT_DB_STATE_HISTORY_H
#define MOAT_DB_STATE_HISTORY_H

#include "core/base/buf.h"
#include "core/base/rd.h"
#include "db/mvcc/storage.h"

#define META_HISTORY "history"

#define HISTORY_MARKS_MAX 32u

/* Special values of history.origin. Any other value is the digest of the snapshot from which the
 * cluster was restored. */
#define HISTORY_UNKNOWN 0u
#define HISTORY_FOUNDED 1u

struct state;

struct history_mark {
    uint64_t index;
    uint64_t term;
    uint64_t nonce;
    uint64_t previous_term; /* term of the preceding entry; 0 until the mark is applied */
};

struct history {
    uint64_t origin;
    size_t n;
    struct history_mark marks[HISTORY_MARKS_MAX]; /* sorted by index */
};

/* Add the newest term mark (the random number that a leader logs at the start of its term). When
 * the list is full, the second oldest term mark is dropped. */
void history_add(struct history *h, struct history_mark mark);

void history_encode(const struct history *h, struct buf *out);
/* Decode a history. Sets r->failed if the input is malformed. */
void history_decode(struct rd *r, struct history *out);

/* Read the history from the database. If none is stored, the origin is unknown and there are no
 * marks. */
void history_load(struct storage *storage, struct history *out);
/* Write the history to the database with the next batch. */
void history_store(struct state *s, const struct history *h);

#endif
