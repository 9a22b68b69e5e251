/* The trimming and escaping of untrusted text, for all inputs. */
#define REAL_TEXT
#include "lib/text.h"
#include "lib/text_format.h"

STUBS(slice_skip);

static const char *terminator; /* where the output is expected to have its NUL */

static int print_one(char *out, const char *format, unsigned value)
{
    size_t n = printed_length(format, value);
    overwrite(out, n + 1);
    out[n] = '\0';
    terminator = out + n;
    return (int)n;
}

/* Each format in text.c has at most one argument. */
#define sprintf(out, format, ...) print_one(out, format, __VA_ARGS__ + 0)

#define LOOP_last_of_1          INDUCTION(n <= s.n && (n > 0 || s.n == 0), HAVOC(n))
#define LOOP_text_trim_blanks_1 DECREASING(s.n, true, havoc_slice(&s), HAVOC(h))
#define LOOP_text_trim_blanks_2 DECREASING(s.n, true, havoc_slice(&s))
#define LOOP_text_trim_space_1  DECREASING(s.n, true, havoc_slice(&s))
#define LOOP_text_trim_space_2  DECREASING(s.n, true, havoc_slice(&s))
#define LOOP_text_hidden_1      DECREASING(s.n, true, havoc_slice(&s))
#define LOOP_text_show_1                                                                           \
    INDUCTION(n < max, havoc_slice(&s), n = any_up_to(max), terminator = out + n,                  \
              HAVOC_ARRAY(shown), __CPROVER_havoc_object(out))
#define LOOP_text_quote_1                                                                          \
    INDUCTION(n <= room + TEXT_SHOWN_MAX, havoc_slice(&s), HAVOC(n), __CPROVER_havoc_object(out))

#include "core/base/text.c"

static bool is_part(struct slice part, struct slice whole)
{
    return is_slice(part) && part.n <= whole.n;
}

/* The postcondition of hidden_at, if it returns hidden[i]. */
static bool may_begin(struct slice s, size_t i)
{
    return i < ARRAY_LEN(hidden) && strlen(hidden[i].first) <= s.n;
}

const struct hidden *stub_hidden_at(struct slice s)
{
    CHECK(is_slice(s));
    size_t i = ANY(size_t);
    return may_begin(s, i) ? &hidden[i] : NULL;
}

struct slice stub_text_trim_blanks(struct slice s)
{
    return any_part_of(s);
}

size_t stub_show_first(struct slice *s, char out[TEXT_SHOWN_MAX])
{
    CHECK(s->n > 0);
    havoc_slice(s);
    overwrite(out, TEXT_SHOWN_MAX);
    return any_up_to(TEXT_SHOWN_MAX - 1);
}

void prove_hidden_at(void)
{
    UNWIND(hidden_at, 20);
    PLANTED("core/base/text.c", "s.n >= n && ", "");
    struct slice s = any_slice();
    const struct hidden *h = hidden_at(s);
    CHECK(!h || may_begin(s, h - hidden));
    REACH(h == &hidden[ARRAY_LEN(hidden) - 1]);
}

void prove_hidden(void)
{
    STUBS(hidden_at);
    PLANTED("core/base/text.c", "for (; s.n > 0;", "for (; s.p;");
    struct slice s = any_slice();
    const char *name = text_hidden(s);
    CHECK(!name || (s.n > 0 && is_string(name)));
    REACH(name);
}

void prove_trim_blanks(void)
{
    STUBS(hidden_at);
    PLANTED("core/base/text.c", "n < s.n && n < 4", "n < 4");
    struct slice s = any_slice();
    struct slice trimmed = text_trim_blanks(s);
    CHECK(is_part(trimmed, s));
    REACH(trimmed.n > 0 && trimmed.n < s.n);
}

void prove_trim(void)
{
    STUBS(text_trim_blanks);
    PLANTED("core/base/text.c", " || before + behind > s.n", "");
    struct slice s = any_slice();
    struct slice trimmed = text_trim(s);
    CHECK(is_part(trimmed, s));
    REACH(trimmed.n > 0);
}

void prove_trim_space(void)
{
    PLANTED("core/base/text.c", "text_is_space(s.p[s.n - 1])", "text_is_space(s.p[s.n])");
    struct slice s = any_slice();
    struct slice trimmed = text_trim_space(s);
    CHECK(is_part(trimmed, s));
    REACH(trimmed.n > 0 && trimmed.n < s.n);
}

void prove_show_first(void)
{
    STUBS(hidden_at);
    PLANTED("core/base/text.c", "if (len > 1)", "if (h)");
    struct slice s = any_slice();
    char out[TEXT_SHOWN_MAX];
    ASSUME(s.n > 0); /* stub_show_first checks this */
    size_t n = show_first(&s, out);
    CHECK(is_slice(s) && n < TEXT_SHOWN_MAX);
    REACH(n == sizeof("\\u00a0") - 1);
}

void prove_show(void)
{
    STUBS(show_first);
    PLANTED("core/base/text.c", "n + len >= max", "n + len > max");
    size_t max = 1 + any_up_to(OBJECT_MAX);
    char *out = (char *)any_bytes(max);
    text_show(any_slice(), out, max);
    CHECK(__CPROVER_same_object(terminator, out) && *terminator == '\0');
    REACH(terminator - out > UINT32_MAX);
}

void prove_quote(void)
{
    STUBS(show_first);
    PLANTED("core/base/text.c", "TEXT_QUOTED_MAX - TEXT_SHOWN_MAX", "TEXT_QUOTED_MAX");
    /* CBMC is much faster with an array whose size is not a constant. */
    char *out = (char *)any_bytes(TEXT_QUOTED_MAX + any_up_to(1));
    CHECK(text_quote(any_slice(), out) == out);
    CHECK(__CPROVER_same_object(terminator, out) && *terminator == '\0');
    REACH(terminator == &out[TEXT_QUOTED_MAX - 1]);
}
