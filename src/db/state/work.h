/* work - estimates the cost of a transaction before it is proposed.
 *
 * Nested operations multiply, so a request of a few kilobytes can read every key a hundred thousand
 * times. Once such an entry is in the log, every restart would repeat the work, so the request is
 * rejected before it is proposed. The estimate uses the current keys and the more expensive branch.
 * The allowed work is proportional to the size of the store, like that of a single range
 * request. */
#ifndef MOAT_DB_STATE_WORK_H
#define MOAT_DB_STATE_WORK_H

#include "db/mvcc/kv.h"

/* number of keys that a transaction may read even in a small store */
#define WORK_VISITS_MIN     1000000u
#define WORK_VISITS_PER_KEY 8u /* additional key reads allowed per key in the store */

bool work_is_within_limit(const struct kv *kv, const struct pb_txn_request *r);
/* Return the number of existing keys that the transaction would delete in whichever branch deletes
 * more. */
uint64_t work_deletions(const struct kv *kv, const struct pb_txn_request *r);
uint64_t work_deletions_of(const struct kv *kv, const struct pb_delete_range_request *r);

/* Reading this many bytes of a value, without returning them, costs as much as visiting a key. */
#define WORK_VISIT_BYTES 256u
/* Skipping this many deleted keys costs as much as visiting a key. */
#define WORK_VISIT_SKIPS 32u

struct work_cost {
    uint64_t visits;
    uint64_t widest; /* the visits of the most expensive range or comparison */
    /* Likely bytes of the returned pairs. Ranges with revision filters are not counted. */
    uint64_t response;
};

/* Estimate the cost of an operation, for its user's limits. Deleting keys is free, because the user
 * was charged for putting them. */
struct work_cost work_cost_of(const struct kv *kv, const struct pb_request_op *op);

#endif
