/* The decoding of percent escapes, for all inputs. */
#define REAL_PERCENT
#include "lib/arena.h"
#include "lib/text.h"

STUBS(slice_skip);

/* If `watching` is set, out[watched] is zero until the output reaches it. */
static bool watching;
static size_t watched;

static bool is_null_or_in(const uint8_t *p, struct slice s)
{
    return !p || (__CPROVER_same_object(p, s.p) && p >= s.p && p < s.p + s.n);
}

static const uint8_t *any_null_or_in(struct slice s)
{
    size_t at = ANY(size_t);
    return at < s.n ? s.p + at : NULL;
}

#define LOOP_percent_decode_1                                                                      \
    INDUCTION(n <= i && i <= text.n && (i == 0 || n > 0) && is_null_or_in(first_invalid, text) &&  \
                  (!watching || watched < n || out[watched] == 0),                                 \
              HAVOC(i), HAVOC(n), first_invalid = any_null_or_in(text),                            \
              __CPROVER_havoc_object(out))

#include "core/text/percent.c"

static bool is_decoded_length(size_t n, struct slice text)
{
    return n <= text.n && (n > 0 || text.n == 0);
}

struct slice stub_percent_decode(struct slice text, enum percent_plus plus, uint8_t *out,
                                 const uint8_t **invalid)
{
    CHECK(is_slice(text) && can_write(out, text.n));
    *invalid = any_null_or_in(text);
    return slice_of(out, any_up_to(text.n));
}

void prove_escape(void)
{
    PLANTED("core/text/percent.c", "text.n >= 3", "text.n >= 2");
    struct slice text = any_slice();
    int value = percent_escape_value(text);
    CHECK(value == -1 || (value >= 0 && value <= UINT8_MAX && text.n >= 3));
    REACH(value == UINT8_MAX);
}

void prove_decode(void)
{
    PLANTED("core/text/percent.c", "i < text.n;", "i <= text.n;");
    struct slice text = any_slice();
    uint8_t *out = any_bool() ? any_bytes(text.n) : (uint8_t *)text.p;
    const uint8_t *invalid = ANY(const uint8_t *);
    const uint8_t **report = any_bool() ? &invalid : NULL;
    struct slice decoded = percent_decode(text, ANY(enum percent_plus), out, report);
    CHECK(decoded.p == out && is_decoded_length(decoded.n, text));
    CHECK(!report || is_null_or_in(invalid, text));
    REACH(out == text.p && report && invalid && decoded.n < text.n);
}

void prove_append(void)
{
    STUBS(percent_decode);
    PLANTED("core/text/percent.c", "buf_extend(out, text.n)", "buf_extend(out, text.n - 1)");
    struct slice text = any_slice();
    struct buf out = any_buf();
    size_t before = out.n;
    bool ok = percent_append(text, &out);
    CHECK(is_buf(&out) && out.n >= before && out.n - before <= text.n);
    REACH(ok && out.n > before);
}

void prove_copy(void)
{
    PLANTED("core/text/percent.c", "arena, text.n + 1", "arena, text.n");
    struct slice text = any_slice();
    watching = true;
    watched = any_up_to(text.n);
    struct slice copy = percent_copy(text, NULL);
    CHECK(is_decoded_length(copy.n, text) && can_read(copy.p, copy.n + 1));
    CHECK(watched != copy.n || copy.p[copy.n] == '\0');
    REACH(watched == copy.n && copy.n < text.n);
}
