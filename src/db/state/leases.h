/* leases - the table of leases and of the keys attached to them.
 *
 * A lease's ID, its TTL, the seconds remaining at the last checkpoint, its owner and its keys are
 * replicated. A key is attached to at most one lease. Each lease also has a deadline
 * (db/state/lessor.h), which only the leader knows. Invariants: every attached key's lease is in
 * the table, and key_n is the number of a lease's keys. */
#ifndef MOAT_DB_STATE_LEASES_H
#define MOAT_DB_STATE_LEASES_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/timers.h"

/* Maximum TTL of a lease in seconds, as in etcd. In nanoseconds this TTL is less than 2^63. */
#define LEASE_TTL_MAX 9000000000
/* Number of classes into which leases are grouped by their key count: 0, 1, 2 to 3, 4 to 7, and so
 * on. */
#define LEASE_SIZES 65u
/* Maximum number of leases that leases_biggest examines in one group of leases with a similar key
 * count. */
#define LEASE_SCAN_MAX  10000u
#define LEASES_TIDY_MAX 1000u /* maximum keys freed by one leases_tidy */
#define LEASE_COST      64u   /* bytes that etcd's quota counts for a lease */

/* The expiry state of one lease, which only the leader tracks (db/state/lessor.h). */
struct lease_deadline {
    struct timer timer; /* fires at the deadline, or at an earlier checkpoint */
    uint64_t deadline_ns;
    /* renewals (struct lessor_renewal) that wait for a log entry to be applied */
    struct list renewals;
    bool expiring;      /* an entry that revokes the lease was proposed */
    bool checkpointing; /* an entry that records the remaining TTL was proposed */
    bool clearing;      /* an entry that clears the checkpoint was proposed */
    bool ending;        /* the deletion of the lease's keys is being prepared */
    bool assumed;       /* a new leader has chosen the deadline without knowing the last renewal */
    bool extended;      /* a leadership transfer has moved the deadline since the last renewal */
    bool over;          /* the lease is being revoked and can no longer be renewed */
};

/* Remembers the last user who was authorized for all keys of the lease. Without this cache, each
 * put with the lease would check every key, and one client with a lease of a million keys could
 * block all other clients. */
struct lease_authorized {
    uint64_t user;    /* ID of the user's auth record; 0 if the cache is empty */
    uint64_t changes; /* auth.changes at the time of the check */
    uint64_t bound;   /* lease.bound at the time of the check */
    int need;         /* enum auth_need */
};

struct lease {
    struct map_node node;
    int64_t id;
    int64_t ttl;       /* the granted TTL, in seconds */
    int64_t remaining; /* seconds left at the last checkpoint; 0 means the full TTL */
    /* Index of the entry that granted the lease. It is needed because IDs can be reused. */
    uint64_t granted;
    struct lease_owner *owner; /* NULL if the lease has none */
    struct list keys;          /* in the order in which they were attached */
    size_t key_n;
    struct list sized;       /* link in one of the lists of leases.sizes, or in leases.removed */
    bool emptied;            /* leases_detach_all was called */
    uint32_t common;         /* all keys share a prefix of at least this many bytes */
    struct list former_keys; /* the keys that leases_detach_all has detached */
    uint64_t bound;          /* total number of keys ever attached */
    struct lease_authorized authorized;
    struct lease_deadline term;
};

struct leases {
    struct map ids;
    struct map keys;
    struct map owners;
    struct list sizes[LEASE_SIZES]; /* leases by size class, for leases_biggest */
    struct list taken;              /* detached keys that leases_tidy frees gradually */
    struct list removed;            /* removed leases whose keys leases_tidy frees gradually */
    size_t detached;                /* number of detached keys that are still in `keys` */
    uint64_t last_granted;          /* index of the last entry that granted a lease */
};

void leases_init(struct leases *ls, struct rng *rng);
void leases_fini(struct leases *ls);

/* Return the lease with this ID, or NULL. */
struct lease *leases_find(const struct leases *ls, int64_t id);
struct lease *leases_add(struct leases *ls, int64_t id, int64_t ttl, uint64_t granted);
/* Detach all keys of a lease that is about to be removed, in constant time. */
void leases_detach_all(struct leases *ls, struct lease *l);
/* Remove a lease and detach its keys, in constant time. leases_tidy frees the keys later. */
void leases_remove(struct leases *ls, struct lease *l);

/* Record the user who granted a lease that has no owner yet. An empty name changes nothing. */
void leases_set_owner(struct leases *ls, struct lease *l, struct slice user);
/* Return the name of the lease's owner, which is empty if there is none. */
struct slice lease_owner(const struct lease *l);
size_t leases_owned_by(const struct leases *ls, struct slice user);

/* Attach a key to the lease with this ID, and detach it from any other lease. If no such lease
 * exists (as for ID 0), the key is only detached. */
void leases_bind(struct leases *ls, struct slice key, int64_t id);
/* Return the lease that a key is attached to, or NULL. */
const struct lease *leases_of_key(const struct leases *ls, struct slice key);

/* Return true if the key is attached to l, or was attached until leases_detach_all and has since
 * been neither bound again nor freed by leases_tidy. */
bool leases_had_key(const struct leases *ls, const struct lease *l, struct slice key);
/* Return a prefix of all keys of a lease that has keys. The slice is valid until the lease changes.
 */
struct slice lease_prefix(const struct lease *l);

/* The attachment of a key to a lease. leases_find_key returns NULL if the key has no lease. The
 * pointer is valid until the key's lease changes. */
struct leased_key;
struct leased_key *leases_find_key(const struct leases *ls, struct slice key);
/* Detach n keys from their leases. n may be very large, so leases_tidy frees them later. */
void leases_take(struct leases *ls, struct leased_key *const *keys, size_t n);

/* Free some of the detached keys; freeing a million at once would block the event loop. Returns
 * true if more remain. */
bool leases_tidy(struct leases *ls);

/* Return the key that was attached to the lease just before k, or the newest key if k is NULL.
 * Returns NULL if there is none. After leases_detach_all, the detached keys are returned. */
const struct leased_key *lease_key_before(const struct lease *l, const struct leased_key *k);
struct slice leased_key_bytes(const struct leased_key *k);
void leased_key_prefetch(const struct leased_key *k);

size_t leases_count(const struct leases *ls);
/* Iterate over the leases in unspecified order: return the lease after l, or the first if l is
 * NULL. Returns NULL at the end. The table must not change during the iteration. */
struct lease *leases_after(const struct leases *ls, const struct lease *l);

size_t leases_key_count(const struct leases *ls);
/* Store up to max leases with the most keys in out, largest first, and return their number. Leases
 * without keys are omitted. If more than LEASE_SCAN_MAX leases have a similar size, an omitted
 * lease may have up to twice as many keys as a listed one. */
size_t leases_biggest(const struct leases *ls, const struct lease **out, size_t max);

/* Return a digest of the replicated lease data. */
uint64_t leases_hash(const struct leases *ls);
void leases_check(const struct leases *ls);

#endif
