/* fuzz: server/v3 */
/* Any bytes as the request of each method: the scan ends, and only an exempt request or a watch's
 * control message costs nothing. */
#include "server/v3/request_cost.h"

#include "core/base/must.h"
#include "db/mvcc/kv.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct timers timers = {0};
    struct rng rng;
    struct env env = {.timers = &timers, .rng = &rng};
    rng_seed(&rng, 1);
    struct kv *kv = kv_new(&env, NULL); /* it has no keys, so storage is never read */
    for (size_t id = 0; id < METHOD_COUNT; id++) {
        struct request_cost cost = request_cost_of(&wire_methods[id], slice_of(data, size), kv);
        uint64_t operations = cost.amount[RATE_WRITES] + cost.amount[RATE_READS];
        must(operations > 0 || cost.exempt || id == METHOD_WATCH);
        must(operations <= size + 1 && cost.amount[RATE_WRITE_BYTES] <= size);
    }
    kv_free(kv);
    timers_fini(&timers);
    return 0;
}
