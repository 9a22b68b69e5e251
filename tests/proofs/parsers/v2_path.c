/* The paths of the v2 API, for all inputs. */
#include "lib/tokens_path.h"

#define LOOP_v2_path_is_clean_1 DECREASING(path.n, true, havoc_slice(&path))
#define LOOP_v2_path_clean_1    INDUCTION(true, havoc_slice(&path), havoc_buf(scratch))
#define LOOP_v2_path_clean_2    INDUCTION(scratch->n <= scratch->cap, HAVOC(scratch->n))

#include "db/v2store/path.c"

void prove_take(void)
{
    PLANTED("db/v2store/path.c", "slice_skip(rest, name.n)", "slice_skip(rest, name.n + 1)");
    struct slice path = any_slice_of(1 + any_up_to(OBJECT_MAX - 1));
    size_t before = path.n;
    struct slice name = v2_path_take(&path);
    CHECK(is_slice(name) && is_slice(path) && path.n < before);
    REACH(name.n > 0 && path.n > 0);
}

void prove_is_clean(void)
{
    STUBS(v2_path_take);
    PLANTED("db/v2store/path.c", "while (path.n > 0)\n", "while (path.p)\n");
    struct slice path = any_slice();
    bool clean = v2_path_is_clean(path);
    CHECK(clean || path.n > 0);
    REACH(!clean);
}

void prove_clean(void)
{
    STUBS(v2_path_take, v2_path_is_clean);
    PLANTED("db/v2store/path.c", "scratch->n > 0 && ", "");
    struct slice path = any_slice();
    struct buf scratch = any_buf();
    struct slice clean = v2_path_clean(path, &scratch);
    CHECK(is_slice(clean) && is_buf(&scratch) && (path.n > 0 || clean.n == 0));
    REACH(clean.n > 0 && clean.p == scratch.p);
}
