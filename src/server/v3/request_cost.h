/* request_cost - what a request counts towards its user's rate limits.
 *
 * The cost is found by scanning the encoded request, before it is validated or authorized. A
 * transaction counts the operations of its larger branch, because the outcome is not known yet. */
#ifndef MOAT_SERVER_V3_REQUEST_COST_H
#define MOAT_SERVER_V3_REQUEST_COST_H

#include "wire/method.h"

struct kv;

/* In the order of the kinds of limits, from PB_LIMIT_KIND_WRITES on. */
enum rate { RATE_WRITES, RATE_WRITE_BYTES, RATE_READS, RATE_COUNT };

/* What a request may create, and so which limits other than rates can refuse it. */
enum request_adds { ADDS_NOTHING, ADDS_DATA, ADDS_WATCH, ADDS_COUNT };

struct request_cost {
    uint64_t amount[RATE_COUNT];
    enum request_adds adds;
    bool exempt; /* no limit may delay or refuse the request */
};

/* Return the cost of a request. kv is used for a put that writes a stored value again. */
struct request_cost request_cost_of(const struct wire_method *method, struct slice request,
                                    struct kv *kv);
/* Return the likely cost of a request of which only the size is known. */
struct request_cost request_cost_estimate(const struct wire_method *method, size_t bytes);

#endif
