/* leases - the table of leases and of the keys bound to them.
 *
 * Replicated are a lease's ID, its TTL, the seconds left at the last checkpoint, and its keys, each
 * bound to at most one lease. In addition each lease has a term (db/state/lessor.h) that says when
 * it ends; only the leader knows it. Invariant: a key's lease is in the table; key_n counts keys.
 */
#ifndef MOAT_DB_STATE_LEASES_H
#define MOAT_DB_STATE_LEASES_H

#include "core/base/arena.h"
#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/timers.h"

#define LEASE_TTL_MAX   9000000000 /* seconds, etcd's limit: in nanoseconds it is below 2^63 */
#define LEASE_SIZES     65u        /* classes by number of keys: 0, 1, 2 to 3, 4 to 7, … */
#define LEASE_SCAN_MAX  10000u     /* leases of one class that are looked at to find the biggest */
#define LEASES_TIDY_MAX 1000u      /* keys freed at once */
#define LEASE_COST      64u        /* bytes that etcd's quota counts for a lease */

/* The lessor's data of a lease. */
struct lease_deadline {
    struct timer timer; /* due at the deadline, or at a checkpoint before it */
    uint64_t deadline_ns;
    struct list renewals; /* struct lessor_renewal that wait for an entry */
    bool expiring;        /* an entry that revokes it was proposed */
    bool checkpointing;   /* … or one that records what is left of its time */
    bool clearing;        /* … or one that records that its whole time is left again */
    bool over;            /* it is being revoked and cannot be renewed any more */
};

/* The last user that the auth store has allowed to use all keys of the lease. Without it each put
 * with the lease would check every key: with a lease of a million keys a client could block all
 * others. */
struct lease_authorized {
    uint64_t user;    /* record ID; 0: nobody yet */
    uint64_t changes; /* auth.changes at that time */
    uint64_t bound;   /* lease.bound at that time */
    int need;         /* enum auth_need */
};

struct lease {
    struct map_node node;
    int64_t id;
    int64_t ttl;       /* seconds, as granted */
    int64_t remaining; /* seconds, as of the last checkpoint; 0: all of them */
    uint64_t granted;  /* index of the entry that granted it, as an ID may be granted again */
    struct list keys;  /* in the order in which they were bound */
    size_t key_n;
    struct list sized; /* in its list of leases.sizes */
    uint64_t bound;    /* keys ever bound to it */
    struct lease_authorized authorized;
    struct lease_deadline term;
};

struct leases {
    struct map ids;
    struct map keys;
    struct list sizes[LEASE_SIZES]; /* leases by number of keys, to find the biggest without a walk
                                       over all */
    struct list taken;              /* unbound keys that are freed bit by bit */
    uint64_t last_granted;          /* index of the last entry that granted a lease */
};

void leases_init(struct leases *ls, struct rng *rng);
void leases_fini(struct leases *ls);

struct lease *leases_find(const struct leases *ls, int64_t id); /* NULL: not there */
struct lease *leases_add(struct leases *ls, int64_t id, int64_t ttl, uint64_t granted);
/* Remove a lease. Its keys are unbound from now on. */
void leases_remove(struct leases *ls, struct lease *l);

/* Bind the key to the lease with this ID, and to no other; to none if there is no such lease (0
 * never is one). */
void leases_bind(struct leases *ls, struct slice key, int64_t id);
const struct lease *leases_of_key(const struct leases *ls, struct slice key); /* NULL: none */

/* What binds a key to its lease; NULL: nothing does. Until it is bound otherwise. */
struct leased_key;
struct leased_key *leases_find_key(const struct leases *ls, struct slice key);
/* These n keys are bound to none any more. Very many may be, so they are freed by leases_tidy. */
void leases_take(struct leases *ls, struct leased_key *const *keys, size_t n);

/* The lease's keys, key_n of them, in bytewise order. The array is in the arena; the bytes borrow
 * until the key is bound again. */
struct slice *lease_keys(const struct lease *l, struct arena *a);
/* The same, and unbind all of them. The bytes stay valid until leases_tidy. */
struct slice *leases_take_keys(struct leases *ls, struct lease *l, struct arena *a);
/* Free some of the unbound keys: freeing a million at once would block everybody. Returns whether
 * there are more. */
bool leases_tidy(struct leases *ls);

/* The key that was bound to the lease before k (NULL: the last one); NULL: there is none. */
const struct leased_key *lease_key_before(const struct lease *l, const struct leased_key *k);
struct slice leased_key_bytes(const struct leased_key *k);

size_t leases_count(const struct leases *ls);
/* The one after l (NULL: the first), in no order; NULL at the end. The table must not change. */
struct lease *leases_after(const struct leases *ls, const struct lease *l);

size_t leases_key_count(const struct leases *ls);
/* The leases with the most keys, biggest first, at most max; leases without keys are left out.
 * Returns how many. If more than LEASE_SCAN_MAX leases have a similar size, a missed one may have
 * up to twice as many keys. */
size_t leases_biggest(const struct leases *ls, const struct lease **out, size_t max);

/* A digest of what is replicated. */
uint64_t leases_hash(const struct leases *ls);
void leases_check(const struct leases *ls);

#endif
