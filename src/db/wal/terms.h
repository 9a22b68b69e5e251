/* terms - stores the term of each log entry, as runs of entries with the same term.
 *
 * The entry before the log's first entry is included, because the header of a new segment records
 * its term. Invariant: after terms_init there is at least one run, and runs are sorted by index. */
#ifndef MOAT_DB_WAL_TERMS_H
#define MOAT_DB_WAL_TERMS_H

#include <stddef.h>
#include <stdint.h>

struct term_run {
    uint64_t index; /* first index of the run */
    uint64_t term;
};

struct terms {
    struct term_run *v;
    size_t n;
    size_t cap;
};

/* Initialize for an empty log that continues after the entry (index, term). */
void terms_init(struct terms *t, uint64_t index, uint64_t term);
void terms_fini(struct terms *t);

/* Set the term of the entry at index, replacing that entry and all later ones. */
void terms_put(struct terms *t, uint64_t index, uint64_t term);

/* Forget the entries before index. */
void terms_trim(struct terms *t, uint64_t index);

/* Return the term of the entry at index, which must be in the table. */
uint64_t terms_at(const struct terms *t, uint64_t index);

#endif
