/* check - validates requests before they are proposed, with the checks of etcd 3.7 in the same
 * order (server/etcdserver/api/v3rpc/key.go). The functions are pure. */
#ifndef MOAT_DB_STATE_CHECK_H
#define MOAT_DB_STATE_CHECK_H

#include "wire/etcd.h"
#include "wire/status.h"

#define CHECK_TXN_OPS_MAX 128u /* default of --max-txn-ops */

MUST_USE enum etcd_error check_range(const struct pb_range_request *r);
MUST_USE enum etcd_error check_put(const struct pb_put_request *r);
MUST_USE enum etcd_error check_delete(const struct pb_delete_range_request *r);
/* Validate a transaction: the number of operations, each operation, and that no key is put twice or
 * both put and deleted. Takes O(n log n) time for n operations, plus O(n) for each level of
 * nesting. */
MUST_USE enum etcd_error check_txn(const struct pb_txn_request *r, unsigned ops_max);

/* Return true if both branches contain only range operations. Nested transactions count as writes,
 * as in etcd. */
bool txn_is_read_only(const struct pb_txn_request *r);
/* Return true if the transaction is read-only and all its ranges are serializable. */
bool txn_is_serializable(const struct pb_txn_request *r);
/* Return the number of bytes that the puts of either branch may add, as etcd counts them for the
 * quota. */
size_t txn_cost(const struct pb_txn_request *r);
size_t put_cost(const struct pb_put_request *r);
/* Return the number of puts with ignore_value, in all branches. */
size_t txn_kept_values(const struct pb_txn_request *r);

#endif
