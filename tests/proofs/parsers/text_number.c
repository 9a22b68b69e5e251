/* Numbers, sizes, durations and hexadecimal bytes, for all inputs. */
#define REAL_VALUE
#include "lib/text.h"

STUBS(slice_skip, slice_is);

static size_t length; /* of the whole input, for the invariants */

/* Return 10 to the power of n, or the largest power of ten that fits. */
static uint64_t power_of_ten(size_t n)
{
    uint64_t power = 1;
    uint64_t result = 1;
    for (size_t i = 1; i <= 19; i++) {
        power *= 10;
        result = n >= i ? power : result;
    }
    return result;
}

static bool is_power_of_ten(uint64_t v)
{
    bool found = false;
    for (size_t i = 0; i <= 19; i++)
        found |= v == power_of_ten(i);
    return found;
}
UNWIND(power_of_ten, 21);
UNWIND(is_power_of_ten, 21);

#define LOOP_parse_uint_1                                                                          \
    INDUCTION(text.n > 0 || (s.n == 0 && !any), havoc_slice(&s), HAVOC(v), any = any_bool(),       \
              over = any_bool(), digit_before = any_bool())

#define LOOP_take_decimal_1                                                                        \
    INDUCTION(s->n <= length && (length > 0 || d.digits == 0), havoc_slice(s), HAVOC(d.digits),    \
              HAVOC(d.whole), HAVOC(rc))
#define LOOP_take_decimal_2                                                                        \
    INDUCTION(s->n < length && d.behind < length - s->n && d.scale == power_of_ten(d.behind),      \
              havoc_slice(s), HAVOC(d))

#define LOOP_take_exponent_1 INDUCTION(true, havoc_slice(&digits), HAVOC(exponent))
#define LOOP_take_exponent_2 INDUCTION(true, HAVOC(exponent), HAVOC(unit))
#define LOOP_whole_decimal_1 INDUCTION(is_power_of_ten(d.scale), HAVOC(d.scale), HAVOC(d.part))

#define LOOP_take_duration_unit_1 INDUCTION(true, havoc_slice(s))
#define LOOP_take_duration_unit_2 INDUCTION(n <= s->n, HAVOC(n))
#define LOOP_duration_1                                                                            \
    INDUCTION(length > 0 || s.n == 0, havoc_slice(&s), HAVOC(total), HAVOC(limit))
#define LOOP_duration_2 INDUCTION(true, havoc_slice(&s))

#define LOOP_value_hex_read_1 INDUCTION(i <= n, HAVOC(i), __CPROVER_havoc_object(out))
#define LOOP_value_hex_write_1                                                                     \
    INDUCTION(i <= bytes.n && (i == 0 || out[2 * i] == '\0'), HAVOC(i), __CPROVER_havoc_object(out))

#include "core/base/value.c"

/* The postcondition of each parser of numbers: it rejects an empty text. */
static bool is_result(struct slice text, enum rc rc)
{
    return text.n > 0 || rc == RC_MALFORMED;
}

static enum rc any_result(struct slice text, uint64_t *out)
{
    CHECK(is_slice(text));
    HAVOC(*out);
    enum rc rc = ANY(enum rc);
    ASSUME(is_result(text, rc));
    return rc;
}

enum rc stub_parse_uint(struct slice text, unsigned base, bool underscores, uint64_t max,
                        uint64_t *out)
{
    return any_result(text, out);
}

enum rc stub_whole_decimal(struct slice s, uint64_t *out)
{
    return any_result(s, out);
}

enum rc stub_size(struct slice s, uint64_t *out)
{
    return any_result(s, out);
}

enum rc stub_duration(struct slice s, uint64_t *out)
{
    return any_result(s, out);
}

enum rc stub_take_decimal(struct slice *s, struct decimal *out)
{
    enum rc rc = any_result(*s, &out->whole);
    *s = any_slice();
    HAVOC(*out);
    ASSUME(is_power_of_ten(out->scale));
    return rc;
}

enum rc stub_times(const struct decimal *d, uint64_t unit, uint64_t *out)
{
    CHECK(d->scale > 0);
    HAVOC(*out);
    return ANY(enum rc);
}

void prove_digits(void)
{
    PLANTED("core/base/value.c", "s->n < 2 ||", "s->n < 1 ||");
    struct slice text = any_slice();
    unsigned base = ANY(unsigned);
    uint64_t max = ANY(uint64_t);
    uint64_t before = ANY(uint64_t);
    uint64_t v = before;
    enum rc rc =
        any_bool() ? value_digits(text, base, max, &v) : parse_uint(text, base, true, max, &v);
    CHECK(is_result(text, rc) && (rc == RC_OK ? v <= max : v == before));
    REACH(rc == RC_OK && base == 0);
}

void prove_decimal(void)
{
    PLANTED("core/base/value.c", "s->n > 0 && s->p[0] == '.'", "s->p[0] == '.'");
    struct slice text = any_slice();
    struct slice rest = text;
    struct decimal d;
    length = text.n;
    enum rc rc = take_decimal(&rest, &d);
    CHECK(is_result(text, rc) && is_slice(rest) && is_power_of_ten(d.scale));
    REACH(rc == RC_OK && d.behind > PART_DIGITS_MAX);
}

void prove_times(void)
{
    PLANTED("core/base/value.c", "unit % d->scale", "unit % d->part");
    struct decimal d = ANY(struct decimal);
    uint64_t v;
    ASSUME(d.scale > 0); /* stub_times checks this */
    (void)times(&d, ANY(uint64_t), &v);
    REACH(d.scale > 1);
}

void prove_exponent(void)
{
    STUBS(take_decimal, times);
    PLANTED("core/base/value.c", "digits.n > 1 && ", "");
    struct slice text = any_slice();
    uint64_t v;
    enum rc rc = whole_decimal(text, &v);
    CHECK(is_result(text, rc));
    REACH(rc == RC_OK);
}

void prove_size(void)
{
    STUBS(take_decimal, times);
    PLANTED("core/base/value.c", "letter = s.n > 0 ?", "letter = s.p ?");
    struct slice text = any_slice();
    uint64_t v;
    enum rc rc = size(text, &v);
    CHECK(is_result(text, rc));
    REACH(rc == RC_OK);
}

void prove_duration(void)
{
    STUBS(take_decimal, times);
    PLANTED("core/base/value.c", "while (n < s->n", "while (n <= s->n");
    struct slice text = any_slice();
    uint64_t v;
    length = text.n;
    enum rc rc = duration(text, &v);
    CHECK(is_result(text, rc));
    REACH(rc == RC_OK && text.n > 1);
}

void prove_uint(void)
{
    STUBS(parse_uint, whole_decimal, size, duration);
    PLANTED("core/base/value.c", "negative = s->n > 0 && ", "negative = ");
    struct slice text = any_slice();
    struct err err;
    uint64_t max = ANY(uint64_t);
    uint64_t before = ANY(uint64_t);
    uint64_t v = before;
    enum rc rc = value_uint(text, any_up_to(VALUE_S), max, &v, any_bool() ? &err : NULL);
    CHECK(rc == RC_OK ? text.n > 0 && v <= max : v == before);
    REACH(rc == RC_OK);
}

void prove_hex_read(void)
{
    PLANTED("core/base/value.c", "text.n != 2 * n", "text.n < n");
    struct slice text = any_slice();
    size_t n = any_up_to(OBJECT_MAX);
    bool ok = value_hex_read(text, n, any_bytes(n));
    CHECK(!ok || text.n == 2 * n);
    REACH(ok && n > UINT32_MAX);
}

void prove_hex_write(void)
{
    PLANTED("core/base/value.c", "out[2 * i + 2]", "out[2 * i + 3]");
    struct slice bytes = any_slice();
    char *out = (char *)any_bytes(bytes.n > 0 ? 2 * bytes.n + 1 : 0);
    value_hex_write(bytes, out);
    CHECK(bytes.n == 0 || out[2 * bytes.n] == '\0');
    REACH(bytes.n > UINT32_MAX);
}
