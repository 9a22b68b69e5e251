/* lease_deferred - ends a lease with many keys at once, and writes the tombstones afterwards.
 *
 * The entry takes effect in constant time (kv_delete_deferred), so later entries need not wait. The
 * keys are then sorted and get their tombstones, a few in each event loop iteration. The result is
 * the same as if the entry had done everything, so each member decides by itself whether to defer.
 *
 * No database batch and no index checkpoint is made until the last tombstone is written. After a
 * crash the entry is therefore applied again from the WAL. */
#ifndef MOAT_DB_STATE_LEASE_DEFERRED_H
#define MOAT_DB_STATE_LEASE_DEFERRED_H

#include "db/state/lease_order.h"
#include "db/state/state.h"

/* Return true if a read would have to examine more than keys_at_once keys to skip the deleted keys
 * that have no tombstone yet. Such a read is correct but slow, so the caller should delay it until
 * kv_is_deferring returns false. */
bool deferred_slows_range(const struct state *s, const struct pb_range_request *r);
bool deferred_slows_txn(const struct state *s, const struct pb_txn_request *r);

/* ---- Private to this folder ---- */

struct deferred {
    struct lease_order order; /* order.lease is NULL if no tombstones are pending */
    size_t written;           /* number of keys that have a tombstone */
    bool entry_waits;         /* the next entry waits for the last tombstone */
};

/* Delete the keys of a lease that is about to be removed. Returns false and changes nothing if the
 * lease has few keys, if other keys are pending, or if limits or listeners prevent it. leases_tidy
 * must not be called while keys are pending. */
MUST_USE bool deferred_begin(struct state *s, const struct lease *l);
/* Return true if the next entry cannot be applied yet. Each such call also does a slice of the
 * work, because state_turn is not called while the WAL is replayed. */
bool deferred_holds_entry(struct state *s, struct slice body);
/* Do a slice of the work. Returns true if another event loop iteration is needed. */
bool deferred_turn(struct state *s);
/* Write all remaining tombstones in one step. */
void deferred_finish(struct state *s);

#endif
