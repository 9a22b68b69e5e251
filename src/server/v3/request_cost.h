/* request_cost - what a request counts towards its user's rate limits.
 *
 * The cost is found by scanning the encoded request, before it is validated or authorized. A
 * transaction counts the operations of its larger branch, because the outcome is not known yet. */
#ifndef MOAT_SERVER_V3_REQUEST_COST_H
#define MOAT_SERVER_V3_REQUEST_COST_H

#include "wire/method.h"

/* In the order of the kinds of limits, from PB_LIMIT_KIND_WRITES on. */
enum rate { RATE_WRITES, RATE_WRITE_BYTES, RATE_READS, RATE_COUNT };

/* What a request may create, and so which limits other than rates can refuse it. */
enum request_adds { ADDS_NOTHING, ADDS_DATA, ADDS_WATCH, ADDS_COUNT };

struct request_cost {
    uint64_t amount[RATE_COUNT];
    enum request_adds adds;
    bool exempt;        /* no limit may delay or refuse the request */
    uint64_t rewritten; /* the part of the bytes that is for stored values (ignore_value) */
};

/* Finds the size of the value that a put with ignore_value would write again. */
struct stored_sizes {
    uint64_t (*size_of)(void *arg, struct slice key);
    void *arg;
};

struct request_cost request_cost_of(const struct wire_method *method, struct slice request,
                                    const struct stored_sizes *stored);
/* Return the likely cost of a request of which only the size is known. */
struct request_cost request_cost_estimate(const struct wire_method *method, size_t bytes);

#endif
