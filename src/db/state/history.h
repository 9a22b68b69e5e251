/* history - what identifies the history that a state belongs to.
 *
 * Cluster and member IDs are derived from flags, as in etcd, so they cannot tell two foundings
 * apart. Raft identifies an entry by index and term, which is sound only while no member forgets a
 * vote. So each leader puts a random number into the barrier that begins its term: the term's mark.
 * Two logs with different marks for one term are different histories.
 *
 * The state keeps its first mark, which identifies the founding, and the newest ones. They are
 * stored with the applied index and travel with the state to other members
 * (docs/internals/formats/store.md). A program that ignores marks leaves gaps, but never a wrong
 * mark. */
#ifndef MOAT_DB_STATE_HISTORY_H
#define MOAT_DB_STATE_HISTORY_H

#include "core/base/buf.h"
#include "core/base/rd.h"
#include "db/mvcc/storage.h"

#define META_HISTORY "history"

#define HISTORY_MARKS_MAX 32u

/* Any other origin is the digest of the snapshot from which the cluster was restored. */
#define HISTORY_UNKNOWN 0u
#define HISTORY_FOUNDED 1u

struct state;

struct history_mark {
    uint64_t index;
    uint64_t term;
    uint64_t nonce;
    uint64_t previous_term; /* of the entry before it; 0 until the mark is applied */
};

struct history {
    uint64_t origin;
    size_t n;
    struct history_mark marks[HISTORY_MARKS_MAX]; /* by ascending index */
};

/* Add the newest mark. When the list is full, the second oldest mark is dropped. */
void history_add(struct history *h, struct history_mark mark);

void history_encode(const struct history *h, struct buf *out);
void history_decode(struct rd *r, struct history *out); /* sets r->failed if it is malformed */

/* Read the stored history. Without one, the origin is unknown and there are no marks. */
void history_load(struct storage *storage, struct history *out);
/* Store it with the next batch. */
void history_store(struct state *s, const struct history *h);

#endif
