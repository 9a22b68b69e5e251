/* check - checks requests before they are proposed, as etcd 3.7 does, in the same order
 * (server/etcdserver/api/v3rpc/key.go). Pure functions. */
#ifndef MOAT_DB_STATE_CHECK_H
#define MOAT_DB_STATE_CHECK_H

#include "wire/etcd.h"
#include "wire/status.h"

#define CHECK_TXN_OPS_MAX 128u /* default of --max-txn-ops */

MUST_USE enum etcd_error check_range(const struct pb_range_request *r);
MUST_USE enum etcd_error check_put(const struct pb_put_request *r);
MUST_USE enum etcd_error check_delete(const struct pb_delete_range_request *r);
/* Check the number of operations, each operation, and that no key is put twice, or both put and
 * deleted. Costs O(n log n) for n operations, and O(n) for each level of nesting. */
MUST_USE enum etcd_error check_txn(const struct pb_txn_request *r, unsigned ops_max);

/* Do both branches have only range operations? (Nested transactions count as writes, as in
 * etcd.) */
bool txn_is_read_only(const struct pb_txn_request *r);
/* Is it read-only, with only serializable ranges? */
bool txn_is_serializable(const struct pb_txn_request *r);
/* The bytes that the puts of either branch may add, as etcd's quota counts them. */
size_t txn_cost(const struct pb_txn_request *r);
size_t put_cost(const struct pb_put_request *r);

#endif
