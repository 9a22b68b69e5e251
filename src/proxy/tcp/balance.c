#include "proxy/tcp/balance.h"

#include "core/base/must.h"

#define WEIGHTLESS_PER_MILLION 10000u

static bool is_in(uint64_t set, size_t i)
{
    return set >> i & 1;
}

static uint64_t of_best_priority(const struct balance *b, uint64_t candidates)
{
    uint64_t best = 0;
    uint32_t priority = UINT32_MAX;
    for (size_t i = 0; i < b->n; i++) {
        if (!is_in(candidates, i) || b->v[i].priority > priority)
            continue;
        best = (b->v[i].priority == priority ? best : 0) | (uint64_t)1 << i;
        priority = b->v[i].priority;
    }
    return best;
}

size_t balance_pick(struct balance *b, uint64_t candidates, struct rng *rng)
{
    uint64_t best = of_best_priority(b, candidates);
    uint64_t weightless = 0;
    uint64_t sum = 0;
    must(b->n > 0 && best != 0);
    for (size_t i = 0; i < b->n; i++) {
        if (!is_in(best, i))
            continue;
        sum += b->v[i].weight;
        weightless |= (uint64_t)(b->v[i].weight == 0) << i;
    }
    if (sum == 0 || (weightless && rng_chance(rng, WEIGHTLESS_PER_MILLION))) {
        do
            b->last = (b->last + 1) % b->n;
        while (!is_in(weightless, b->last));
        return b->last;
    }
    size_t i = 0;
    for (uint64_t lot = rng_below(rng, sum); !is_in(best, i) || lot >= b->v[i].weight; i++)
        lot -= is_in(best, i) ? b->v[i].weight : 0;
    return i;
}
