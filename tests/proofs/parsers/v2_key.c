/* The key of a v2 request, and its comparison with the patterns of a role, for all inputs. */
#include "lib/arena.h"
#include "lib/tokens_path.h"

STUBS(v2_path_clean);

/* A role's patterns are valid slices. The loop reads one of them in each iteration, so its
 * INDUCTION creates just that one. */
static void havoc_index(size_t *i, struct slice *v, size_t n)
{
    HAVOC(*i);
    if (*i < n)
        v[*i] = any_slice();
}

#define LOOP_v2_patterns_match_1                                                                   \
    INDUCTION(i <= patterns->n, havoc_index(&i, patterns->v, patterns->n), recursive = any_bool())

#include "server/v2/record.c"
#include "server/v2/rights.c"

void prove_key(void)
{
    PLANTED("server/v2/rights.c", "clean.n == 0 || ", "");
    struct slice key = key_of(&(struct v2_call){.path = any_slice()}, NULL);
    CHECK(is_slice(key));
    REACH(key.n > 1);
}

void prove_patterns(void)
{
    PLANTED("server/v2/record.c", "p.n > 0 && p.p[p.n - 1]", "p.p[p.n - 1]");
    struct v2_names patterns = {.n = any_up_to(OBJECT_MAX / sizeof(struct slice))};
    patterns.v = mem_alloc(patterns.n * sizeof(struct slice));
    bool matches = v2_patterns_match(&patterns, any_slice(), any_bool());
    REACH(matches);
}
