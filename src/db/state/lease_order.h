/* lease_order - sorts the keys of a lease bytewise, in steps of limited length.
 *
 * A lease's keys are deleted in this order, as in etcd. A lease can have millions of keys, so the
 * sort can be interrupted anywhere. The lease's keys must not change until lease_order_fini,
 * except by leases_detach_all. */
#ifndef MOAT_DB_STATE_LEASE_ORDER_H
#define MOAT_DB_STATE_LEASE_ORDER_H

#include "core/base/arena.h"
#include "db/state/leases.h"

struct lease_order {
    const struct lease *lease;
    enum { ORDER_COLLECTING, ORDER_ABBREVIATING, ORDER_MERGING, ORDER_SORTED } phase;
    struct ordered_key *keys;
    struct ordered_key *merged; /* the output of the current merge pass */
    size_t n;
    size_t at;     /* number of keys that the current phase or merge pass has handled */
    size_t common; /* length of the prefix that all keys share */
    bool unsorted; /* the keys were not attached in ascending order */
    size_t run;    /* length of the sorted runs that the current pass merges */
    size_t left;   /* the next key of the first of the two runs that are being merged */
    size_t right;  /* the next key of the second run */
};

void lease_order_init(struct lease_order *o, const struct lease *l);
void lease_order_fini(struct lease_order *o);
/* Continue the sort for about as long as it takes to visit `keys` keys. Returns true if the sort is
 * complete. */
bool lease_order_step(struct lease_order *o, size_t keys);
/* Return the i-th of the sorted keys. This is fastest if i ascends. */
struct slice lease_order_key(const struct lease_order *o, size_t i);

/* Return the lease's key_n keys, sorted in one step. The array is allocated in the arena; a key's
 * bytes are valid until its lease changes. */
struct slice *lease_keys(const struct lease *l, struct arena *a);

#endif
