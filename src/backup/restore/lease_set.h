/* lease_set - the leases of a restored cluster.
 *
 * They are the leases of a snapshot, and those that a restored key names. Without its lease, a key
 * would never expire, and etcd would refuse to start. */
#ifndef MOAT_BACKUP_RESTORE_LEASE_SET_H
#define MOAT_BACKUP_RESTORE_LEASE_SET_H

#include "core/base/buf.h"
#include "core/base/map.h"

struct backup_lease_set { /* {0} is valid for backup_lease_set_fini */
    struct map known;
    uint64_t n;       /* leases that are restored */
    uint64_t unknown; /* of these, how many have no known TTL */
};

void backup_lease_set_init(struct backup_lease_set *s);
void backup_lease_set_fini(struct backup_lease_set *s);

/* Restore a row of a snapshot's bucket `lease`; value is borrowed. Call this before the other
 * functions. Returns false if the row is malformed. */
MUST_USE bool backup_lease_set_add_row(struct backup_lease_set *s, struct slice key,
                                       struct slice value);
/* Note a TTL from the log. If it is `newer` than the snapshot and differs from the TTL there, the
 * ID was used again for another lease, which replaces the snapshot's. */
void backup_lease_set_note_ttl(struct backup_lease_set *s, int64_t id, int64_t ttl_s, bool newer);
/* Restore this lease. It gets unknown_ttl_s if no TTL is known. */
void backup_lease_set_require(struct backup_lease_set *s, int64_t id, int64_t unknown_ttl_s);
/* Set the TTL of a lease that has got unknown_ttl_s. Other leases are not changed. */
void backup_lease_set_complete(struct backup_lease_set *s, int64_t id, int64_t ttl_s);

/* Call fn for each row of the bucket `lease`, in order, until it returns false. */
void backup_lease_set_rows(const struct backup_lease_set *s,
                           bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);

#endif
