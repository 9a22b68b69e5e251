/* rows - the v2 store as rows of a table: one for each node, one for each event of the history, and
 * one of counters (docs/internals/formats/store.md). A store that was never written has none. */
#ifndef MOAT_DB_V2STORE_ROWS_H
#define MOAT_DB_V2STORE_ROWS_H

#include "db/v2store/store.h"

/* Slices are borrowed for the call. */
struct v2_sink {
    void *arg;
    void (*put)(void *arg, struct slice key, struct slice value);
    void (*remove)(void *arg, struct slice key);
};

/* Give the sink the rows that have changed since the last call, each once. The cost depends on
 * those alone. */
void v2_save(struct v2_store *s, const struct v2_sink *sink);
/* Give it a part in advance, for the same transaction: the rows of nodes that were freed. */
void v2_save_removals(struct v2_store *s, const struct v2_sink *sink);
/* About how much that is, without the history, which has a bound of its own. */
size_t v2_unsaved_bytes(const struct v2_store *s);
size_t v2_unsaved_rows(const struct v2_store *s);

/* Fills a new store. Zeroed, with store set. No row is trusted. */
struct v2_loader {
    struct v2_store *store;
    struct buf nodes; /* by ID */
    uint64_t index;   /* as the counters say; 0: they have not come yet */
    bool damaged;
};

/* Take a struct v2_loader's next row, in the order of keys. False: it is damaged. */
bool v2_load_row(void *loader, struct slice key, struct slice value);
/* Always call it. RC_CORRUPT: a row was damaged, or is missing; the store can only be freed. */
MUST_USE enum rc v2_load_end(struct v2_loader *l);

#endif
