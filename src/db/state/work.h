/* work - estimates how much work a transaction is, before it is proposed.
 *
 * Because nested operations multiply, a request of a few kilobytes can read every key a hundred
 * thousand times. Once such an entry is in the log, every start would repeat it; so it is refused
 * before. The estimate uses the current keys and the more expensive branch. What it allows is
 * bounded by the size of the store, as any single range is. */
#ifndef MOAT_DB_STATE_WORK_H
#define MOAT_DB_STATE_WORK_H

#include "db/mvcc/kv.h"

#define WORK_VISITS_MIN     1000000u /* keys that any transaction may read */
#define WORK_VISITS_PER_KEY 8u       /* in a larger store: this many reads for each key */

bool work_is_within_limit(const struct kv *kv, const struct pb_txn_request *r);
/* The most keys that the deletes of a branch match now. */
uint64_t work_deletions(const struct kv *kv, const struct pb_txn_request *r);
uint64_t work_deletions_of(const struct kv *kv, const struct pb_delete_range_request *r);

#endif
