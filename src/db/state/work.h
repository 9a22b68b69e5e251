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

#define WORK_VISITS_MIN     1000000u /* number of keys that any transaction may read */
#define WORK_VISITS_PER_KEY 8u       /* in a larger store, the reads allowed per stored key */

bool work_is_within_limit(const struct kv *kv, const struct pb_txn_request *r);
/* Return the largest number of existing keys that the deletes of one branch match. */
uint64_t work_deletions(const struct kv *kv, const struct pb_txn_request *r);
uint64_t work_deletions_of(const struct kv *kv, const struct pb_delete_range_request *r);

#endif
