/* core/base/slice.h, for slices of any size. */
#define LOOP_slice_is_1      INDUCTION(i <= s.n && i < room_at(word), HAVOC(i))
#define LOOP_slice_eq_fold_1 INDUCTION(i <= a.n, HAVOC(i))

#include "lib/slice.h"

NO_WRAP_EXCEPT();

void prove_skip(void)
{
    CADICAL();
    PLANTED("core/base/slice.h", "s.p, s.n - n}", "s.p, s.n}");
    struct slice s = any_inner_slice();
    size_t n = any_up_to(s.n);
    struct slice rest = slice_skip(s, n);
    CHECK(rest.n == s.n - n && !rest.p == !s.p && (n == 0 ? rest.p == s.p : rest.p == s.p + n));
    CHECK(is_slice(rest));
    REACH(n > UINT32_MAX && rest.n > UINT32_MAX);
}

void prove_compare(void)
{
    PLANTED("core/base/slice.h", "a.n < b.n ? a.n : b.n", "a.n");
    struct slice a = any_slice();
    struct slice b = any_slice();
    bool equal = slice_eq(a, b);
    CHECK(!equal || a.n == b.n);
    CHECK(slice_cmp(a, b) != 0 || a.n == b.n);
    CHECK(!slice_has_prefix(a, b) || a.n >= b.n);
    CHECK(!slice_has_suffix(a, b) || a.n >= b.n);
    REACH(equal && a.n > UINT32_MAX);
}

/* A pointer that may be NULL slows each of these many reads, so NULL is a case of its own. */
static struct slice any_slice_but_null(void)
{
    size_t n = any_up_to(OBJECT_MAX);
    return slice_of(any_bytes(n), n);
}

void prove_fold(void)
{
    PLANTED("core/base/slice.h", "a.n == b.n && i < a.n", "i < a.n");
    struct slice a = any_slice_but_null();
    struct slice b = any_slice_but_null();
    bool equal = slice_eq_fold(a, b);
    CHECK(!equal || a.n == b.n);
    CHECK(!slice_eq_fold(a, (struct slice){0}) || a.n == 0);
    CHECK(!slice_eq_fold((struct slice){0}, b) || b.n == 0);
    REACH(equal && a.n > UINT32_MAX);
}

void prove_prefix_fold(void)
{
    STUBS(slice_eq_fold);
    PLANTED("core/base/slice.h", "s.n >= prefix.n && slice_eq_fold", "slice_eq_fold");
    struct slice s = any_slice();
    struct slice prefix = any_slice();
    bool found = slice_has_prefix_fold(s, prefix);
    CHECK(!found || s.n >= prefix.n);
    REACH(found && prefix.n > UINT32_MAX);
}

void prove_is(void)
{
    PLANTED("core/base/slice.h", "i == s.n || ", "");
    struct slice s = any_slice();
    const char *word = any_string(OBJECT_MAX);
    bool equal = slice_is(s, word);
    CHECK(!equal || word[s.n] == '\0');
    CHECK(is_slice(slice_str(word)));
    REACH(equal && s.n > UINT32_MAX);
}

void prove_search(void)
{
    STUBS(slice_skip);
    PLANTED("core/base/slice.h", "before.n + (at != NULL)", "before.n + 1");
    struct slice s = any_slice();
    struct slice rest = s;
    uint8_t c = ANY(uint8_t);
    struct slice before = slice_take_until(&rest, c);
    CHECK(is_slice(before) && is_slice(rest) && (rest.n < s.n || s.n == 0));
    CHECK(slice_before(s, c).n <= s.n);
    CHECK(!slice_has_byte(s, c) || s.n > 0);
    CHECK(hex_digit(c) >= -1 && hex_digit(c) < 16);
    REACH(before.n > 0 && rest.n > 0);
}
