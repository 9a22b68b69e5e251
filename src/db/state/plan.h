/* plan - prepares the deletion of very many keys before its entry takes effect.
 *
 * The preparation takes several event loop iterations. Other requests are served in the meantime
 * and see the state before the entry. When everything is ready (kv_plan_delete), the entry is
 * applied again and takes effect. */
#ifndef MOAT_DB_STATE_PLAN_H
#define MOAT_DB_STATE_PLAN_H

#include "db/state/lease_order.h"
#include "db/state/path.h"
#include "db/state/state.h"

/* The previous key-value pairs that one planned delete must return (prev_kv). */
struct previous_pairs {
    bool wanted;
    struct buf pairs; /* encoded as in the response; incomplete if over the size limit */
    enum rc rc;
};

/* The previous pairs of all planned deletes. A few are read in each event loop iteration, after the
 * deletes have been prepared. */
struct previous {
    struct previous_pairs *of; /* one for each delete, in the order of execution */
    size_t n;
    size_t at;    /* the delete whose pairs are being read */
    size_t read;  /* number of that delete's pairs that have been read */
    size_t bytes; /* total size of the pairs */
};

/* A lease with many keys that is ending, and whose tombstones cannot be deferred
 * (db/state/lease_deferred.h). Its keys are sorted, get their tombstones, and are reported to the
 * audit log, a few in each event loop iteration. */
struct ending {
    struct lease_order order; /* order.lease is NULL if no lease is ending */
    size_t staged;            /* number of keys that have a tombstone */
    size_t reported;          /* number of keys that need no further report */
    bool expired;
    struct buf author; /* the user of the entry */
};

/* Return an upper bound of the number of keys that the delete must examine. */
static inline uint64_t plan_keys_of(const struct kv *kv, const struct pb_delete_range_request *r)
{
    return kv_range_is_point(r->range_end) ? 1 : kv_revisions(kv, r->key, r->range_end);
}

/* If the request deletes very many keys, start preparing the deletion over several event loop
 * iterations. Returns true if the preparation has started and the entry must wait for it. */
bool plan_delete(struct state *s, const struct pb_delete_range_request *r, bool with_body);
bool plan_txn(struct state *s, struct path *path, const struct pb_txn_request *r, bool with_body);
/* Like plan_delete, for the end of a lease. When the entry is applied again, it must call
 * kv_delete_staged and plan_fini. */
bool plan_lease_end(struct state *s, struct lease *l, bool expired);
/* Continue preparing a large deletion for one event loop iteration. Returns true if the preparation
 * is complete or there is nothing to prepare. */
bool plan_resume(struct state *s);
/* Free the prepared deletion after it was carried out or abandoned. */
void plan_fini(struct state *s);

#endif
