/* request_cost - what a request counts towards its user's rate limits.
 *
 * The cost is found by scanning the encoded request, before it is validated or authorized. A
 * transaction counts the operations of its larger branch, because the outcome is not known yet. */
#ifndef MOAT_SERVER_V3_REQUEST_COST_H
#define MOAT_SERVER_V3_REQUEST_COST_H

#include "wire/method.h"

/* The rates, in the same order as the limit kinds that start at PB_LIMIT_KIND_WRITES. */
enum rate { RATE_WRITES, RATE_WRITE_BYTES, RATE_READS, RATE_COUNT };

/* The resource that a request may create. This determines which limits, other than rates, apply to
 * the request. */
enum request_adds { ADDS_NOTHING, ADDS_DATA, ADDS_WATCH, ADDS_COUNT };

struct request_cost {
    uint64_t amount[RATE_COUNT];
    enum request_adds adds;
    bool exempt; /* no limit may delay or refuse the request */
    /* bytes of stored values that ignore_value puts write again; included in `amount` */
    uint64_t rewritten;
};

/* Finds the size of the value that a put with ignore_value would write again. */
struct stored_sizes {
    uint64_t (*size_of)(void *arg, struct slice key);
    void *arg;
};

struct request_cost request_cost_of(const struct wire_method *method, struct slice request,
                                    const struct stored_sizes *stored);
/* Estimate the cost of a request from its size alone. */
struct request_cost request_cost_estimate(const struct wire_method *method, size_t bytes);

#endif
