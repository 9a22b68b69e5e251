#include "sim/lib/odds.h"

#include <inttypes.h>
#include <stdlib.h>

#define VALUE_MAX 1000000u

const struct odds odds_defaults = {
#define ODDS(name, value, meaning) .name = (value),
#include "sim/lib/odds.def"
#undef ODDS
};

static const struct option {
    const char *name;
    size_t offset;
    const char *meaning;
} options[] = {
#define ODDS(name, value, meaning) {#name, offsetof(struct odds, name), meaning},
#include "sim/lib/odds.def"
#undef ODDS
};

static enum rc set_value(struct odds *o, const struct option *option, const char *text,
                         struct err *err)
{
    struct slice name = slice_str(option->name);
    bool is_limit =
        !slice_has_suffix(name, SLICE_LIT("_ppm")) && !slice_has_suffix(name, SLICE_LIT("_weight"));
    unsigned least = is_limit ? 1 : 0;
    char *end;
    unsigned long long number = strtoull(text, &end, 10);
    if (end == text || *end || number < least || number > VALUE_MAX)
        return err_set(err, RC_INVALID, "%s must be a number from %u to %u", option->name, least,
                       VALUE_MAX);
    uint32_t value = (uint32_t)number;
    memcpy((char *)o + option->offset, &value, sizeof(value));
    return RC_OK;
}

enum rc odds_set(struct odds *o, const char *setting, struct err *err)
{
    size_t n = strcspn(setting, "=");
    for (size_t i = 0; i < ARRAY_LEN(options); i++)
        if (slice_is(slice_of(setting, n), options[i].name))
            return set_value(o, &options[i], setting + n + (setting[n] == '='), err);
    return err_set(err, RC_NOT_FOUND, "there is no option \"%.*s\"; --list shows the options",
                   (int)n, setting);
}

void odds_print(const struct odds *o, FILE *out)
{
    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        uint32_t value;
        memcpy(&value, (const char *)o + options[i].offset, sizeof(value));
        fprintf(out, "%-26s %7" PRIu32 "  %s\n", options[i].name, value, options[i].meaning);
    }
}

size_t odds_choose(struct rng *rng, const uint32_t *weights, size_t n)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < n; i++)
        sum += weights[i];
    if (sum == 0)
        return n;
    size_t chosen = 0;
    for (uint64_t rest = rng_below(rng, sum); rest >= weights[chosen]; chosen++)
        rest -= weights[chosen];
    return chosen;
}
