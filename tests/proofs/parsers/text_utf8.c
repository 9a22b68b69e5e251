/* The validation and encoding of UTF-8, for all inputs. */
#define REAL_UTF8
#include "lib/text.h"

STUBS(slice_skip);

#define LOOP_utf8_len_1   INDUCTION(true, HAVOC(i))
#define LOOP_utf8_valid_1 DECREASING(s.n, true, havoc_slice(&s))

#include "core/text/utf8.c"

void prove_len(void)
{
    PLANTED("core/text/utf8.c", " || s.n < n", "");
    struct slice s = any_slice();
    ASSUME(s.n > 0); /* the model checks this */
    size_t n = utf8_len(s);
    CHECK(n <= s.n && n <= 4);
    REACH(n == 4);
}

void prove_valid(void)
{
    PLANTED("core/text/utf8.c", "s.n >= 8", "s.n >= 7");
    struct slice s = any_slice();
    bool valid = utf8_valid(s);
    REACH(valid && s.n > UINT32_MAX);
}

void prove_append(void)
{
    PLANTED("core/text/utf8.c", "? 2 : 3;", "? 2 : 4;");
    struct buf out = any_buf();
    size_t before = out.n;
    utf8_append(ANY(uint32_t), &out);
    CHECK(is_buf(&out) && out.n > before && out.n - before <= 4);
    REACH(out.n == 4 && before == 0);
}
