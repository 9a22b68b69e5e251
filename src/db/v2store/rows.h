/* rows - saves and loads the v2 store as rows of a table: one per node, one per history event, and
 * one for the counters (docs/internals/formats/store.md). A store that was never written has no
 * rows. */
#ifndef MOAT_DB_V2STORE_ROWS_H
#define MOAT_DB_V2STORE_ROWS_H

#include "db/v2store/store.h"

/* Receives the changed rows. The slices are valid only during each callback. */
struct v2_sink {
    void *arg;
    void (*put)(void *arg, struct slice key, struct slice value);
    void (*remove)(void *arg, struct slice key);
};

/* Pass each row that has changed since the last call to the sink, once. The cost depends only on
 * the number of those rows. */
void v2_save(struct v2_store *s, const struct v2_sink *sink);
/* Pass to the sink only the deletions of rows whose nodes have been freed. This does part of the
 * next v2_save early, so the deletions must be written in the same database transaction as that
 * v2_save. */
void v2_save_removals(struct v2_store *s, const struct v2_sink *sink);
/* Estimate the size of the changes that v2_save would write. The history is not counted, because it
 * has its own limit. */
size_t v2_unsaved_bytes(const struct v2_store *s);
size_t v2_unsaved_rows(const struct v2_store *s);

/* Loads rows into a new store and validates each one. Zero the struct and set `store` before
 * use. */
struct v2_loader {
    struct v2_store *store;
    struct buf nodes; /* the nodes loaded so far, ordered by ID */
    uint64_t index;   /* the index from the counters row, or 0 before that row is read */
    bool damaged;
};

/* Load the next row; rows must come in key order. `loader` is a struct v2_loader. Returns false if
 * the row is damaged. */
bool v2_load_row(void *loader, struct slice key, struct slice value);
/* Finish loading. Call this even after a failure. Returns RC_CORRUPT if a row was damaged or
 * missing; the store can then only be freed. */
MUST_USE enum rc v2_load_end(struct v2_loader *l);

/* Load the intact rows of a damaged table. The history and the nodes without a parent are dropped.
 * The next v2_save writes all rows, and removes none. */
void v2_salvage_row(struct v2_loader *l, struct slice key, struct slice value);
void v2_salvage_end(struct v2_loader *l);

#endif
