/* token_bucket - a rate limiter whose burst size is one second's worth of tokens.
 *
 * A request larger than the burst size is allowed when the bucket is full, and makes the token
 * count negative (a debt). In any t seconds, at most rate * t + max(burst size, largest request)
 * tokens are taken. */
#ifndef MOAT_CORE_BASE_TOKEN_BUCKET_H
#define MOAT_CORE_BASE_TOKEN_BUCKET_H

#include <stdint.h>

#define TOKEN_BUCKET_NEVER UINT64_MAX

struct token_bucket {
    double rate;   /* tokens per second, and the capacity; 0 allows nothing */
    double tokens; /* negative while there is a debt */
    uint64_t at_ns;
};

/* Return a full bucket. */
struct token_bucket token_bucket_full(uint64_t rate, uint64_t now_ns);
/* Add the tokens that have accrued until now_ns. Call this before the functions below. */
void token_bucket_refill(struct token_bucket *b, uint64_t now_ns);
/* Return the nanoseconds until the amount is allowed: 0 if it is allowed now, or
 * TOKEN_BUCKET_NEVER. */
uint64_t token_bucket_wait_ns(const struct token_bucket *b, uint64_t amount);
/* Take tokens, even if that leaves a debt. A negative amount returns tokens. */
void token_bucket_take(struct token_bucket *b, double amount);
/* Take up to `amount` tokens, but limit the debt so that one token is available again within
 * wait_ns. */
void token_bucket_drain(struct token_bucket *b, uint64_t amount, uint64_t wait_ns);

#endif
