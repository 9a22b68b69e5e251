/* pending - changes to the small tables (such as leases, users, roles and alarms) that wait for the
 * next database batch.
 *
 * Changes are collected while entries are applied. The next batch takes all of them, so they are
 * written in the same transaction as the applied index. If a key changes several times, the last
 * change wins. One batch is written at a time; later changes wait for the next one. */
#ifndef MOAT_DB_STATE_PENDING_H
#define MOAT_DB_STATE_PENDING_H

#include "core/base/buf.h"
#include "db/mvcc/kv.h"

struct pending {
    struct pending_half {
        struct buf bytes; /* the keys and values, concatenated */
        struct buf changes;
    } gathering, out;
    bool urgent;        /* `gathering` has a change outside leases, login tokens and the v2 store */
    size_t reserved_at; /* position of the first operation of `out` in its batch */
};

void pending_fini(struct pending *p);
void pending_put(struct pending *p, enum table table, struct slice key, struct slice value);
void pending_delete(struct pending *p, enum table table, struct slice key);

/* Reserve operations in the batch for the collected changes. */
void pending_take(struct pending *p, struct kv_flush *batch);
/* Fill in the reserved operations, which borrow their bytes until pending_done. Deleting a v2
 * directory can produce millions of them, so call this on the thread that commits. */
void pending_fill(const struct pending *p, struct kv_flush *batch);
void pending_done(struct pending *p);

size_t pending_bytes(const struct pending *p); /* includes the batch being written */
size_t pending_count(const struct pending *p); /* excludes the batch being written */

#endif
