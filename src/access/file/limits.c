/* limits - the sizes, rates and counts of an access file. */
#include "access/file/inner.h"
#include "core/base/text.h"
#include "core/base/value.h"

#define SMALL_SIZE 1024 /* a smaller size without a unit probably lost its unit */

static struct slice text_of(struct reader *r, struct field f)
{
    if (f.value->kind != YML_SCALAR)
        reader_fail(r, f.value->at, "\"%s\" needs a single value, not a list or a mapping", f.name);
    return text_trim(f.value->text);
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

/* `text` is the field's value, or the part of it before "/s". */
static uint64_t amount(struct reader *r, struct field f, struct slice text, enum value_unit unit)
{
    struct err why = {0};
    uint64_t n = 0;
    if (text.n > 1 && text.p[0] == '0' && is_digit(text.p[1]))
        reader_fail(r, f.value->at, "%s: %s could be octal; remove the leading zero", f.name,
                    reader_quote(r, f.value->text));
    else if (value_uint(text, unit, INT64_MAX, &n, &why) != RC_OK)
        reader_fail(r, f.value->at, "%s: %s is invalid: %s", f.name, reader_quote(r, f.value->text),
                    why.text);
    else if (unit == VALUE_BYTES && n > 0 && n < SMALL_SIZE && is_digit(text.p[text.n - 1]))
        reader_warn(r, f.value->at.line, "%s is only %u bytes; add a unit: %uB, %uK or %uM", f.name,
                    (unsigned)n, (unsigned)n, (unsigned)n, (unsigned)n);
    return n;
}

static uint64_t rate(struct reader *r, struct field f, struct slice text, enum value_unit unit)
{
    struct slice period = text;
    struct slice number = text_trim_blanks(slice_take_until(&period, '/'));
    period = text_trim_blanks(period);
    uint64_t n = amount(r, f, number, unit);
    if (r->failed || n == 0 || slice_is(period, "s") || slice_is(period, "sec") ||
        slice_is(period, "second"))
        return n;
    if (period.n == 0)
        reader_fail(r, f.value->at, "%s is a rate and needs a unit; write %.*s/s", f.name,
                    (int)number.n, (const char *)number.p);
    else
        reader_fail(r, f.value->at, "%s: %s is invalid: a rate is per second, such as %s", f.name,
                    reader_quote(r, text), unit == VALUE_BYTES ? "1M/s" : "50/s");
    return 0;
}

static uint64_t limit_value(struct reader *r, struct field f, enum access_limit limit)
{
    struct slice text = text_of(r, f);
    if (slice_eq_fold(text, SLICE_LIT("unlimited")))
        return ACCESS_UNLIMITED;
    if (text.n > 0 && !is_digit(text.p[0]))
        reader_fail(r, f.value->at, "%s: %s is invalid: expected a positive number, or unlimited",
                    f.name, reader_quote(r, text));
    enum value_unit unit = access_limit_is_size(limit) ? VALUE_BYTES : VALUE_ONES;
    uint64_t n = access_limit_is_rate(limit) ? rate(r, f, text, unit) : amount(r, f, text, unit);
    if (n == 0)
        reader_fail(r, f.value->at,
                    "%s: 0 could mean nothing or no limit; write a positive number, or unlimited",
                    f.name);
    return n;
}

static enum access_switch switch_of(struct reader *r, struct field f)
{
    return !f.value ? ACCESS_UNSET : reader_bool(r, f) ? ACCESS_ON : ACCESS_OFF;
}

struct access_limits reader_limits(struct reader *r, struct field f)
{
    struct access_limits limits = {.line = f.at.line};
    if (!f.value)
        return limits;
    reader_check_fields(r, f.value, PLACE_LIMITS);
    for (enum access_limit i = 0; i < ACCESS_LIMIT_COUNT; i++) {
        struct field one = reader_field(r, f.value, access_limit_name(i));
        limits.value[i] = one.value ? limit_value(r, one, i) : 0;
    }
    limits.enforce = switch_of(r, reader_field(r, f.value, "enforce"));
    return limits;
}

void reader_all_limits(struct reader *r, struct field f)
{
    if (!f.value)
        return;
    reader_check_fields(r, f.value, PLACE_ALL_LIMITS);
    struct access_limits limits = reader_limits(r, reader_field(r, f.value, "default"));
    struct field enforce = reader_field(r, f.value, "enforce");
    enum access_switch outer = switch_of(r, enforce);
    if (outer != ACCESS_UNSET && limits.enforce != ACCESS_UNSET && outer != limits.enforce)
        reader_fail(r, enforce.at, "`enforce:` contradicts the one under `default:`; remove one");
    limits.enforce = outer != ACCESS_UNSET ? outer : limits.enforce;
    limits.line = f.at.line;
    r->file.model.defaults = limits;
}

uint64_t reader_size(struct reader *r, struct field f)
{
    uint64_t n = amount(r, f, text_of(r, f), VALUE_BYTES);
    if (n == 0)
        reader_fail(r, f.value->at, "%s must be a positive size, such as 2G", f.name);
    return n;
}

uint64_t reader_seconds(struct reader *r, struct field f)
{
    struct slice text = text_of(r, f);
    /* The server reads --auto-compaction-retention=1 as an hour or as a revision, by its mode. */
    if (text.n > 0 && is_digit(text.p[text.n - 1]))
        reader_fail(r, f.value->at, "%s needs a unit, such as 30m or 1h", f.name);
    uint64_t n = amount(r, f, text, VALUE_S);
    if (n == 0)
        reader_fail(r, f.value->at, "%s must be at least 1s", f.name);
    return n;
}
