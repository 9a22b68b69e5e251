/* preload - makes a call wait while the values that it needs are read from the disk
 * (db/mvcc/load.h), so that the event loop can serve other calls.
 *
 * After each load, the call is attempted again from the start: it is authorized again and reads the
 * current state, which is at least as new as the state of the first attempt. */
#ifndef MOAT_SERVER_V3_PRELOAD_H
#define MOAT_SERVER_V3_PRELOAD_H

#include "db/mvcc/load.h"
#include "server/v3/inner.h"

#define PRELOAD_CALLS_MAX 4096u /* calls that wait for the disk; further ones are rejected */
#define PRELOAD_LOADS_MAX 16u   /* loads for one call; the attempt after them blocks if it must */

/* An attempt either notes missing values in `load` and leaves the call unanswered, or notes nothing
 * and takes over the call. If load is NULL, the attempt must take over the call. */
typedef void preload_attempt(struct api *a, struct rpc_call *call, void *request,
                             struct kv_load *load);

void preloads_init(struct api *a);
/* Fail all waiting calls. */
void preloads_stop(struct api *a);

/* Run the first attempt now, and further ones as needed. request must live as long as the call. */
void preload_run(struct api *a, struct rpc_call *call, preload_attempt *attempt, void *request);

/* Return true if applying the put reads the key's previous value. */
static inline bool preload_put_reads(const struct pb_put_request *r)
{
    return r->prev_kv || r->ignore_value || r->ignore_lease;
}

/* Note the values that the request may read in either branch, if any of them is not in memory. */
void preload_check_op(struct kv *kv, struct kv_load *load, const struct pb_request_op *op);
void preload_check_txn(struct kv *kv, struct kv_load *load, const struct pb_txn_request *r);

#endif
