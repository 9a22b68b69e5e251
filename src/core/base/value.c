#include "core/base/value.h"

#include "core/base/text.h"

#include <stdlib.h>
#include <strings.h>

#define PART_DIGITS_MAX 19 /* maximum digits after the decimal point; 10^19 < 2^64 */

static bool is_digit(struct slice s)
{
    return s.n > 0 && s.p[0] >= '0' && s.p[0] <= '9';
}

static bool is_char(struct slice s, char lower)
{
    return s.n > 0 && (s.p[0] | 0x20) == lower;
}

/* ---- Go integer literals ---- */

/* Consume a base prefix (0x, 0b, 0o or 0) and return the base, which is 10 without a prefix. */
static unsigned literal_base(struct slice *s)
{
    static const char letters[] = "xbo";
    static const unsigned bases[] = {16, 2, 8};
    if (s->n < 2 || s->p[0] != '0')
        return 10;
    const char *letter = strchr(letters, s->p[1] | 0x20);
    *s = slice_skip(*s, letter ? 2 : 1);
    return letter ? bases[letter - letters] : 8;
}

/* Parse like Go's strconv.ParseUint. With base 0, the prefix determines the base. */
static enum rc parse_uint(struct slice text, unsigned base, bool underscores, uint64_t max,
                          uint64_t *out)
{
    struct slice s = text;
    base = base ? base : literal_base(&s);
    /* Whether an underscore is allowed next: only after a digit or a base prefix such as 0x. */
    bool digit_before = s.n < text.n;
    bool any = false;
    bool over = false;
    uint64_t v = 0;
    for (; s.n > 0; s = slice_skip(s, 1)) {
        unsigned d = (unsigned)hex_digit(s.p[0]);
        if (s.p[0] == '_' && underscores && digit_before) {
            digit_before = false;
            continue;
        }
        if (d >= base)
            return RC_MALFORMED;
        over = over || __builtin_mul_overflow(v, (uint64_t)base, &v) ||
               __builtin_add_overflow(v, (uint64_t)d, &v);
        digit_before = any = true;
    }
    if (!any || !digit_before)
        return RC_MALFORMED;
    if (over || v > max)
        return RC_LIMIT;
    *out = v;
    return RC_OK;
}

enum rc value_digits(struct slice text, unsigned base, uint64_t max, uint64_t *out)
{
    return parse_uint(text, base, false, max, out);
}

/* ---- Decimals ---- */

struct decimal {
    uint64_t whole;
    uint64_t part;  /* the fractional digits, at most PART_DIGITS_MAX */
    uint64_t scale; /* the fraction is part / scale */
    size_t digits;  /* total number of digits */
    size_t behind;  /* number of digits after the decimal point */
};

/* Parse and consume a decimal number at the start of *s. Returns RC_LIMIT if the integer part is
 * too large. */
static enum rc take_decimal(struct slice *s, struct decimal *out)
{
    struct decimal d = {.scale = 1};
    enum rc rc = RC_OK;
    for (; is_digit(*s); *s = slice_skip(*s, 1), d.digits++)
        if (__builtin_mul_overflow(d.whole, (uint64_t)10, &d.whole) ||
            __builtin_add_overflow(d.whole, (uint64_t)(s->p[0] - '0'), &d.whole))
            rc = RC_LIMIT;
    if (s->n > 0 && s->p[0] == '.') {
        *s = slice_skip(*s, 1);
        for (; is_digit(*s); *s = slice_skip(*s, 1), d.digits++, d.behind++) {
            if (d.behind < PART_DIGITS_MAX) {
                d.part = d.part * 10 + (uint64_t)(s->p[0] - '0');
                d.scale *= 10;
            }
        }
    }
    *out = d;
    return d.digits == 0 ? RC_MALFORMED : rc;
}

/* Multiply the decimal d by `unit`, and round the result down to an integer. */
static enum rc times(const struct decimal *d, uint64_t unit, uint64_t *out)
{
    uint64_t whole = 0;
    uint64_t part = 0;
    if (unit % d->scale == 0)
        part = d->part * (unit / d->scale);
    else if (__builtin_mul_overflow(d->part, unit, &part))
        part = (uint64_t)((double)d->part * ((double)unit / (double)d->scale));
    else
        part /= d->scale;
    if (__builtin_mul_overflow(d->whole, unit, &whole) ||
        __builtin_add_overflow(whole, part, &whole))
        return RC_LIMIT;
    *out = whole;
    return RC_OK;
}

/* Consume an exponent such as "e+09" and return that power of ten. Returns 1 if there is no
 * exponent, and 0 on overflow. */
static uint64_t take_exponent(struct slice *s)
{
    struct slice digits = slice_skip(*s, is_char(*s, 'e'));
    unsigned exponent = 0;
    uint64_t unit = 1;
    if (digits.n > 1 && digits.p[0] == '+')
        digits = slice_skip(digits, 1);
    if (!is_char(*s, 'e') || !is_digit(digits))
        return 1;
    for (; is_digit(digits); digits = slice_skip(digits, 1))
        exponent = exponent < 100 ? exponent * 10 + (unsigned)(digits.p[0] - '0') : exponent;
    *s = digits;
    for (; exponent > 0 && unit > 0; exponent--)
        if (__builtin_mul_overflow(unit, (uint64_t)10, &unit))
            unit = 0;
    return unit;
}

/* Parse an integer written with a decimal point or an exponent. "1.000" is rejected, because the
 * point may be a thousands separator. */
static enum rc whole_decimal(struct slice s, uint64_t *out)
{
    struct decimal d;
    enum rc rc = take_decimal(&s, &d);
    bool may_group = s.n == 0 && d.behind == 3;
    uint64_t unit = take_exponent(&s);
    if (rc == RC_MALFORMED || may_group || s.n > 0 || d.behind > PART_DIGITS_MAX)
        return RC_MALFORMED;
    if (rc == RC_LIMIT || unit == 0)
        return RC_LIMIT;
    for (; d.scale > unit && d.part % 10 == 0; d.scale /= 10)
        d.part /= 10;
    return d.scale > unit ? RC_MALFORMED : times(&d, unit, out);
}

/* ---- Sizes ---- */

/* Return the number of bytes in a unit such as K, KB, Ki or KiB, or 0 if the unit is unknown. */
static uint64_t size_unit(struct slice s)
{
    static const char letters[] = "kmgt";
    const char *letter = s.n > 0 ? strchr(letters, s.p[0] | 0x20) : NULL;
    if (letter) {
        s = slice_skip(s, 1);
        s = slice_skip(s, is_char(s, 'i'));
    }
    s = slice_skip(s, is_char(s, 'b'));
    return s.n > 0 ? 0 : UINT64_C(1) << (letter ? 10 * (letter - letters + 1) : 0);
}

static enum rc size(struct slice s, uint64_t *out)
{
    struct decimal d;
    if (s.n > 1 && s.p[0] == '0' && is_digit(slice_skip(s, 1)))
        return RC_MALFORMED;
    enum rc rc = take_decimal(&s, &d);
    uint64_t unit = size_unit(text_trim(s));
    if (rc == RC_MALFORMED || s.n == 0 || unit == 0)
        return RC_MALFORMED;
    return rc == RC_OK ? times(&d, unit, out) : rc;
}

/* ---- Durations ---- */

uint64_t value_unit_ns(struct slice name)
{
    static const struct {
        const char *name;
        uint64_t ns;
    } units[] = {
        {"ns", 1},
        {"us", 1000},
        {"\xc2\xb5s", 1000}, /* micro sign */
        {"\xce\xbcs", 1000}, /* Greek mu */
        {"ms", 1000000},
        {"s", 1000000000},
        {"m", 60000000000},
        {"h", 3600000000000},
        {"d", 86400000000000}, /* an extension; Go has no unit for days */
    };
    for (size_t i = 0; i < ARRAY_LEN(units); i++)
        if (slice_is(name, units[i].name))
            return units[i].ns;
    return 0;
}

/* Remove the unit from the front of s. Returns its nanoseconds, or 0 if the unit is unknown. */
static uint64_t take_duration_unit(struct slice *s)
{
    size_t n = 0;
    while (s->n > 0 && s->p[0] == ' ')
        *s = slice_skip(*s, 1);
    while (n < s->n && s->p[n] > ' ' && s->p[n] != '.' && !is_digit(slice_skip(*s, n)))
        n++;
    struct slice name = slice_of(s->p, n);
    *s = slice_skip(*s, n);
    return value_unit_ns(name);
}

/* Parse an unsigned duration, such as "1h30m", into nanoseconds. */
static enum rc duration(struct slice s, uint64_t *out)
{
    uint64_t total = 0;
    enum rc limit = RC_OK;
    if (slice_eq(s, SLICE_LIT("0"))) {
        *out = 0;
        return RC_OK;
    }
    do {
        struct decimal d;
        uint64_t term = 0;
        enum rc rc = take_decimal(&s, &d);
        uint64_t unit = rc == RC_MALFORMED ? 0 : take_duration_unit(&s);
        if (unit == 0)
            return RC_MALFORMED;
        if (rc != RC_OK || times(&d, unit, &term) != RC_OK ||
            __builtin_add_overflow(total, term, &total) || total > INT64_MAX)
            limit = RC_LIMIT;
        while (s.n > 0 && s.p[0] == ' ')
            s = slice_skip(s, 1);
    } while (s.n > 0);
    *out = total;
    return limit;
}

/* ---- Public parsers ---- */

static enum rc reject_value(enum rc rc, enum value_unit unit, struct err *err)
{
    static const char *const wanted[] = {
        [VALUE_ONES] = "expected an integer, such as 1000",
        [VALUE_BYTES] =
            "expected a size: a number of bytes, or a number with a unit, such as 512M or 8G",
        [VALUE_MS] = ("expected a duration: a number of milliseconds, or a number with a unit, "
                      "such as 500ms or 2s"),
        [VALUE_S] =
            "expected a duration: a number of seconds, or a number with a unit, such as 90s or 5m",
    };
    return err_set(err, rc, "%s", wanted[unit]);
}

/* Parse an unsigned value, and convert it to `unit` (bytes, milliseconds, and so on). */
static enum rc magnitude(struct slice s, enum value_unit unit, uint64_t *out)
{
    uint64_t ns = 0;
    uint64_t one = unit == VALUE_MS ? 1000000 : 1000000000;
    enum rc rc = parse_uint(s, 0, true, UINT64_MAX, out);
    if (rc == RC_MALFORMED && !(s.n > 1 && s.p[0] == '0' && is_digit(slice_skip(s, 1))))
        rc = whole_decimal(s, out);
    if (rc != RC_MALFORMED || unit == VALUE_ONES)
        return rc;
    if (unit == VALUE_BYTES)
        return size(s, out);
    rc = duration(s, &ns);
    if (rc == RC_OK && ns % one != 0)
        return RC_MALFORMED;
    *out = ns / one;
    return rc;
}

/* Consume a leading sign, if any. Returns true for a minus sign. */
static bool take_sign(struct slice *s)
{
    bool negative = s->n > 0 && s->p[0] == '-';
    *s = slice_skip(*s, negative || (s->n > 0 && s->p[0] == '+'));
    return negative;
}

enum rc value_uint(struct slice text, enum value_unit unit, uint64_t max, uint64_t *out,
                   struct err *err)
{
    struct slice s = text_trim(text);
    uint64_t v = 0;
    if (take_sign(&s) && magnitude(s, unit, &v) != RC_MALFORMED)
        return err_set(err, RC_MALFORMED, "the value must not be negative");
    enum rc rc = magnitude(s, unit, &v);
    if (rc == RC_LIMIT || (rc == RC_OK && v > max))
        return err_set(err, RC_LIMIT, "the value must be at most %llu", (unsigned long long)max);
    if (rc != RC_OK)
        return reject_value(rc, unit, err);
    *out = v;
    return RC_OK;
}

enum rc value_int(struct slice text, enum value_unit unit, int64_t *out, struct err *err)
{
    struct slice s = text_trim(text);
    bool negative = take_sign(&s);
    uint64_t v = 0;
    enum rc rc = magnitude(s, unit, &v);
    if (rc == RC_LIMIT || (rc == RC_OK && v > (uint64_t)INT64_MAX + negative))
        return err_set(err, RC_LIMIT, "the value must not be %s than %lld",
                       negative ? "less" : "more",
                       negative ? (long long)INT64_MIN : (long long)INT64_MAX);
    if (rc != RC_OK)
        return reject_value(rc, unit, err);
    *out = negative ? (int64_t)(0 - v) : (int64_t)v;
    return RC_OK;
}

/* Return the number of days in a text such as "1y" or "6 months", or 0 for any other text. Used
 * only for hints in error messages. */
static uint64_t calendar_days(struct slice s)
{
    static const struct {
        const char *name;
        unsigned days;
    } periods[] = {{"y", 365},  {"yr", 365},   {"year", 365},  {"years", 365},
                   {"mo", 30},  {"month", 30}, {"months", 30}, {"w", 7},
                   {"week", 7}, {"weeks", 7},  {"day", 1},     {"days", 1}};
    uint64_t count = 0;
    for (; is_digit(s) && count < UINT32_MAX; s = slice_skip(s, 1))
        count = count * 10 + (uint64_t)(s.p[0] - '0');
    for (size_t i = 0; i < ARRAY_LEN(periods); i++)
        if (slice_eq_fold(text_trim_blanks(s), slice_str(periods[i].name)))
            return count * periods[i].days;
    return 0;
}

enum rc value_duration(struct slice text, int64_t *out, struct err *err)
{
    struct slice s = text_trim(text);
    bool negative = take_sign(&s);
    uint64_t ns = 0;
    uint64_t number = 0;
    enum rc rc = duration(s, &ns);
    if (rc == RC_LIMIT)
        return err_set(err, rc, "the duration must be at most 292 years");
    if (rc != RC_OK && s.n > 0 && s.p[0] != '0' &&
        parse_uint(s, 0, true, UINT64_MAX, &number) == RC_OK)
        return err_set(
            err, rc,
            "the duration has no unit: write %.*ss for seconds, or use ms, m, h or d (days)",
            (int)(s.n < 20 ? s.n : 20), (const char *)s.p);
    if (rc != RC_OK && calendar_days(s) > 0)
        return err_set(err, rc, "the largest duration unit is d (days): write %llud",
                       (unsigned long long)calendar_days(s));
    if (rc != RC_OK)
        return err_set(err, rc, "expected a duration, such as 500ms, 90s or 1h30m");
    *out = negative ? -(int64_t)ns : (int64_t)ns;
    return RC_OK;
}

enum rc value_bool(struct slice text, bool *out, struct err *err)
{
    static const char *const words[] = {"1", "t", "true",  "y", "yes", "on",
                                        "0", "f", "false", "n", "no",  "off"};
    struct slice s = text_trim(text);
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (strlen(words[i]) == s.n && strncasecmp(words[i], (const char *)s.p, s.n) == 0) {
            *out = i < ARRAY_LEN(words) / 2;
            return RC_OK;
        }
    }
    return err_set(err, RC_MALFORMED, "expected true or false");
}

bool value_hex_read(struct slice text, size_t n, uint8_t *out)
{
    if (text.n != 2 * n)
        return false;
    for (size_t i = 0; i < n; i++) {
        int high = hex_digit(text.p[2 * i]);
        int low = hex_digit(text.p[2 * i + 1]);
        if (high < 0 || low < 0)
            return false;
        out[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}

/* The bytes may be secret, such as an expected MAC, so this uses neither a table nor a branch. */
static char to_hex_digit(unsigned n)
{
    return (char)('0' + n + ((9 - n) >> 8 & ('a' - '0' - 10)));
}

void value_hex_write(struct slice bytes, char *out)
{
    for (size_t i = 0; i < bytes.n; i++) {
        out[2 * i] = to_hex_digit(bytes.p[i] / 16u);
        out[2 * i + 1] = to_hex_digit(bytes.p[i] % 16u);
        out[2 * i + 2] = '\0';
    }
}
