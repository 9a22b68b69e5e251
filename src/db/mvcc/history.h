/* history - the revisions of one key, oldest first. A history with one revision takes 16 bytes.
 *
 * This corresponds to etcd's keyIndex: a list of generations, each a series of puts that ends with
 * a tombstone. When compaction removes the first puts of a generation, a base record replaces them.
 * The base record holds the creation revision and the number of removed puts, so create_revision
 * and version stay exact.
 *
 * Invariants: `main` never decreases from one record to the next, and a base record is followed by
 * a put of the same generation. Dropping the oldest revision and reading the newest generation are
 * O(1), even for a key that was rewritten a million times between two compactions. */
#ifndef MOAT_DB_MVCC_HISTORY_H
#define MOAT_DB_MVCC_HISTORY_H

#include "db/mvcc/index.h"

enum record_kind {
    /* Marks a struct history that has no inline record: its records, if any, are on the heap. */
    RECORD_NONE,
    RECORD_PUT,
    RECORD_TOMBSTONE,
    RECORD_BASE
};

/* One record of a key's history. The meaning of `note` depends on `kind`:
 * - put: the size of the encoded KeyValue;
 * - tombstone: the number of records in its generation (a lower bound for the oldest generation);
 * - base: the upper bits of the number of removed puts, whose lower 32 bits are in `sub`. */
struct record {
    int64_t main;
    uint32_t sub;
    uint32_t kind : 2;
    uint32_t note : 30;
};

_Static_assert(sizeof(struct record) == 16, "a record is two words");

struct history_run;

/* The records of one key. A single record is stored inline, and several are stored in an array on
 * the heap. A zeroed struct is an empty history. */
struct history {
    union {
        struct record one;
        struct {
            struct history_run *run; /* the records on the heap, or NULL if there are none */
            uint64_t none;           /* overlaps one.kind and sets it to RECORD_NONE */
        };
    };
};

_Static_assert(sizeof(struct history) == sizeof(struct record), "nothing beside the one record");

void history_fini(struct history *h);

/* Append a put. rev must be greater than every revision in the history. */
void history_put(struct history *h, struct revision rev, uint32_t size);
/* Append a tombstone, which ends the current generation (the revisions since the key was created).
 * If the key is already deleted, the tombstone forms a generation of its own. */
void history_tombstone(struct history *h, struct revision rev);
/* Append a put that was read from storage, with the creation revision and version of its KeyValue.
 * Returns RC_CORRUPT and changes nothing if those contradict the existing records. */
MUST_USE enum rc history_restore_put(struct history *h, struct revision rev, int64_t create_main,
                                     int64_t version, uint32_t size);

bool history_empty(const struct history *h);
bool history_alive(const struct history *h); /* Return true if the newest record is a put. */
/* Return the size of the newest put, or 0 if the key is deleted. */
uint32_t history_size(const struct history *h);
/* Return the newest revision, or {0, 0} if the history is empty. */
struct revision history_newest(const struct history *h);
/* Return the number of puts and tombstones. Base records are not counted. */
uint64_t history_revisions(const struct history *h);
/* Return an estimate of the heap bytes that the history uses. */
size_t history_heap(const struct history *h);

/* Look up the key as of revision `at`, and fill all fields of hit except `key`. Returns
 * RC_NOT_FOUND if the key did not exist at that revision. */
MUST_USE enum rc history_at(const struct history *h, int64_t at, struct index_hit *hit);

/* Return the *n records, oldest first. They are valid until the history changes. */
const struct record *history_records(const struct history *h, size_t *n);
/* Find the position of a put or tombstone among history_records. */
bool history_find(const struct history *h, struct revision rev, size_t *at);
/* Return the number of removed puts that a base record replaces. */
uint64_t history_base_puts(const struct record *base);

bool history_may_drop(const struct history *h, struct revision rev, int64_t c);
/* Remove rev from the key's history. rev must be the oldest remaining revision of its generation
 * (the revisions from the key's creation to its deletion). Returns false if the history does not
 * contain rev. */
bool history_drop(struct history *h, struct revision rev);

/* Prefetch the memory that history_at reads. Call history_prefetch first, for the header of the
 * record array. Call history_prefetch_ends later, for the first and last records. */
void history_prefetch(const struct history *h);
void history_prefetch_ends(const struct history *h);

void history_check(const struct history *h);

/* Estimate the bytes that malloc uses for an allocation of n bytes, including glibc's header and
 * rounding. */
static inline size_t heap_cost(size_t n)
{
    size_t cost = (n + sizeof(size_t) + 15) & ~(size_t)15;
    return cost < 32 ? 32 : cost;
}

#endif
