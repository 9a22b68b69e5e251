#include "core/base/token_bucket.h"

#define SECOND_NS 1e9
/* Upper limit for a reported wait, so that callers can add it to a timestamp without overflow. */
#define WAIT_NS_MAX 1e18

static double smaller(double a, double b)
{
    return a < b ? a : b;
}

struct token_bucket token_bucket_full(uint64_t rate, uint64_t now_ns)
{
    return (struct token_bucket){.rate = (double)rate, .tokens = (double)rate, .at_ns = now_ns};
}

void token_bucket_refill(struct token_bucket *b, uint64_t now_ns)
{
    if (now_ns <= b->at_ns)
        return;
    b->tokens = smaller(b->rate, b->tokens + (double)(now_ns - b->at_ns) * b->rate / SECOND_NS);
    b->at_ns = now_ns;
}

uint64_t token_bucket_wait_ns(const struct token_bucket *b, uint64_t amount)
{
    if (amount == 0)
        return 0;
    if (b->rate <= 0)
        return TOKEN_BUCKET_NEVER;
    double missing = smaller((double)amount, b->rate) - b->tokens;
    if (missing <= 0)
        return 0;
    return (uint64_t)smaller(missing * SECOND_NS / b->rate, WAIT_NS_MAX) + 1;
}

void token_bucket_take(struct token_bucket *b, double amount)
{
    b->tokens = smaller(b->rate, b->tokens - amount);
}

void token_bucket_drain(struct token_bucket *b, uint64_t amount, uint64_t wait_ns)
{
    double spare = b->tokens - 1 + b->rate * (double)wait_ns / SECOND_NS;
    if (spare > 0)
        b->tokens -= smaller((double)amount, spare);
}
