/* fuzz: server/v3 */
/* Any bytes as the request of each method: the scan ends, and only an exempt request or a watch's
 * control message costs nothing. */
#include "server/v3/request_cost.h"

#include "core/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint64_t no_value(void *arg, struct slice key)
{
    (void)arg;
    (void)key;
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct stored_sizes stored = {no_value, NULL};
    for (size_t id = 0; id < METHOD_COUNT; id++) {
        struct request_cost cost =
            request_cost_of(&wire_methods[id], slice_of(data, size), &stored);
        uint64_t operations = cost.amount[RATE_WRITES] + cost.amount[RATE_READS];
        must(operations > 0 || cost.exempt || id == METHOD_WATCH);
        must(operations <= size + 1 && cost.amount[RATE_WRITE_BYTES] <= size);
    }
    return 0;
}
