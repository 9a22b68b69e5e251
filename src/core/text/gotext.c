#include "core/text/gotext.h"

#include "core/base/value.h"
#include "core/text/utf8.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

/* Return true for the non-ASCII code points that Go's strconv.IsPrint rejects: control, space,
 * format and private-use characters. */
static bool is_hidden(uint32_t rune)
{
    static const struct {
        uint32_t first;
        uint32_t last;
    } hidden[] = {
        {0x80, 0xa0},       {0xad, 0xad},        {0x600, 0x605},   {0x61c, 0x61c},
        {0x6dd, 0x6dd},     {0x70f, 0x70f},      {0x1680, 0x1680}, {0x180e, 0x180e},
        {0x2000, 0x200f},   {0x2028, 0x202f},    {0x205f, 0x206f}, {0x3000, 0x3000},
        {0xd800, 0xf8ff},   {0xfeff, 0xfeff},    {0xfff0, 0xfffb}, {0xfffe, 0xffff},
        {0xe0000, 0xe00ff}, {0xe01f0, 0x10ffff},
    };
    for (size_t i = 0; i < ARRAY_LEN(hidden); i++) {
        if (rune >= hidden[i].first && rune <= hidden[i].last)
            return true;
    }
    return false;
}

/* Decode the first code point of s into *rune. Returns its length in bytes, or 0 for invalid
 * UTF-8. */
static size_t rune_first(struct slice s, uint32_t *rune)
{
    size_t n = utf8_len(s);
    *rune = n == 1 ? s.p[0] : s.p[0] & (0x7fu >> n);
    for (size_t i = 1; i < n; i++)
        *rune = *rune << 6 | (s.p[i] & 0x3f);
    return n;
}

static void quote_ascii(uint8_t c, struct buf *out)
{
    static const char named[] = "\aa\bb\ff\nn\rr\tt\vv\"\"\\\\";
    for (const char *p = named; *p; p += 2) {
        if (c == (uint8_t)*p) {
            buf_printf(out, "\\%c", p[1]);
            return;
        }
    }
    if (c < 0x20 || c == 0x7f)
        buf_printf(out, "\\x%02x", c);
    else
        buf_append_u8(out, c);
}

void go_quote(struct slice text, struct buf *out)
{
    buf_append_u8(out, '"');
    while (text.n > 0) {
        uint32_t rune = 0;
        size_t n = rune_first(text, &rune);
        if (n == 0)
            buf_printf(out, "\\x%02x", text.p[0]);
        else if (n == 1)
            quote_ascii(text.p[0], out);
        else if (!is_hidden(rune))
            buf_append(out, text.p, n);
        else
            buf_printf(out, rune < 0x10000 ? "\\u%04x" : "\\U%08x", rune);
        text = slice_skip(text, n ? n : 1);
    }
    buf_append_u8(out, '"');
}

void go_hex(struct slice bytes, struct buf *out)
{
    for (size_t i = 0; i < bytes.n; i++)
        buf_printf(out, "\\x%02x", bytes.p[i]);
}

/* ---- Durations (Go's time.Duration.String and time.ParseDuration) ---- */

#define US INT64_C(1000)
#define MS (1000 * US)
#define S  (1000 * MS)
#define M  (60 * S)
#define H  (60 * M)

/* Append v / unit as an exact decimal number, without trailing zeros. */
static void print_fraction(uint64_t v, uint64_t unit, struct buf *out)
{
    buf_printf(out, "%llu", (unsigned long long)(v / unit));
    uint64_t rest = v % unit;
    if (rest == 0)
        return;
    buf_append_u8(out, '.');
    for (; rest > 0; rest = rest * 10 % unit)
        buf_printf(out, "%llu", (unsigned long long)(rest * 10 / unit));
}

void go_duration(int64_t ns, struct buf *out)
{
    uint64_t v = ns < 0 ? 0 - (uint64_t)ns : (uint64_t)ns;
    if (ns < 0)
        buf_append_u8(out, '-');
    if (v == 0 || v >= (uint64_t)S) {
        uint64_t hours = v / (uint64_t)H;
        uint64_t minutes = v / (uint64_t)M % 60;
        if (hours > 0)
            buf_printf(out, "%lluh", (unsigned long long)hours);
        if (hours > 0 || minutes > 0)
            buf_printf(out, "%llum", (unsigned long long)minutes);
        print_fraction(v % (uint64_t)M, (uint64_t)S, out);
        buf_append_str(out, "s");
    } else if (v < (uint64_t)US) {
        buf_printf(out, "%lluns", (unsigned long long)v);
    } else {
        print_fraction(v, v < (uint64_t)MS ? (uint64_t)US : (uint64_t)MS, out);
        buf_append_str(out, v < (uint64_t)MS ? "µs" : "ms");
    }
}

static enum rc bad_text(const char *what, struct slice text, const char *why, struct err *err)
{
    struct buf quoted = {0};
    go_quote(text, &quoted);
    enum rc rc =
        err_set(err, RC_MALFORMED, "%s %.*s%s", what, (int)quoted.n, (const char *)quoted.p, why);
    buf_fini(&quoted);
    return rc;
}

/* Parse one number with its unit, add it to *ns, and advance *p. Returns RC_END if the unit is
 * missing (*unit is then empty) or unknown. */
static enum rc duration_part(const char **p, double *ns, struct slice *unit)
{
    static const char numeric[] = "0123456789.";
    char number[64] = {0};
    size_t digits = strspn(*p, numeric);
    if (digits == 0 || digits >= sizeof(number) || strcmp(*p, ".") == 0)
        return RC_MALFORMED;
    memcpy(number, *p, digits);
    char *end;
    double v = strtod(number, &end);
    if (*end) /* two decimal points, or a point without digits */
        return RC_MALFORMED;
    *unit = slice_of(*p + digits, strcspn(*p + digits, numeric));
    *p += digits + unit->n;
    if (value_unit_ns(*unit) == 0 || slice_is(*unit, "d")) /* Go has no unit for days */
        return RC_END;
    *ns += v * (double)value_unit_ns(*unit);
    return *ns < 9.2e18 ? RC_OK : RC_MALFORMED;
}

enum rc go_duration_parse(const char *text, int64_t *ns, struct err *err)
{
    const char *p = text;
    bool negative = *p == '-';
    double sum = 0;
    struct slice unit = {0};
    if (*p == '-' || *p == '+')
        p++;
    if (strcmp(p, "0") == 0) {
        *ns = 0;
        return RC_OK;
    }
    enum rc rc = *p ? RC_OK : RC_MALFORMED;
    while (rc == RC_OK && *p)
        rc = duration_part(&p, &sum, &unit);
    if (rc == RC_MALFORMED)
        return bad_text("time: invalid duration", slice_str(text), "", err);
    if (rc == RC_END && unit.n == 0)
        return bad_text("time: missing unit in duration", slice_str(text), "", err);
    if (rc == RC_END) {
        char what[64];
        snprintf(what, sizeof(what), "time: unknown unit \"%.*s\" in duration",
                 (int)(unit.n < 16 ? unit.n : 16), (const char *)unit.p);
        return bad_text(what, slice_str(text), "", err);
    }
    *ns = (int64_t)(negative ? -sum : sum);
    return RC_OK;
}

/* ---- System errors ---- */

void go_errno(int error, struct buf *out)
{
    char room[128];
    const char *text = strerror_r(error, room, sizeof(room));
    buf_append_u8(out, (uint8_t)tolower((unsigned char)*text));
    buf_append_str(out, *text ? text + 1 : "");
}

/* ---- Numbers ---- */

static enum rc number_error(const char *func, struct slice text, bool range, struct err *err)
{
    char what[64];
    snprintf(what, sizeof(what), "strconv.%s: parsing", func);
    return bad_text(what, text, range ? ": value out of range" : ": invalid syntax", err);
}

/* Parse the absolute value of an integer, with the error messages of Go's strconv. */
static enum rc parse(const char *text, bool is_signed, int base, uint64_t *v, struct err *err)
{
    const char *func = is_signed ? "ParseInt" : "ParseUint";
    bool has_sign = is_signed && (*text == '-' || *text == '+');
    uint64_t max = is_signed ? (uint64_t)INT64_MAX + (*text == '-') : UINT64_MAX;
    enum rc rc = value_digits(slice_str(text + has_sign), (unsigned)base, max, v);
    return rc == RC_OK ? RC_OK : number_error(func, slice_str(text), rc == RC_LIMIT, err);
}

enum rc go_int_parse(const char *text, int base, int64_t *v, struct err *err)
{
    uint64_t magnitude = 0;
    enum rc rc = parse(text, true, base, &magnitude, err);
    if (rc == RC_OK)
        *v = (int64_t)(*text == '-' ? 0 - magnitude : magnitude);
    return rc;
}

enum rc go_uint_parse(const char *text, int base, uint64_t *v, struct err *err)
{
    return parse(text, false, base, v, err);
}

enum rc go_bool_parse(struct slice text, bool *v, struct err *err)
{
    static const char *const words[] = {"1", "t", "T", "true",  "TRUE",  "True",
                                        "0", "f", "F", "false", "FALSE", "False"};
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (slice_is(text, words[i])) {
            *v = i < ARRAY_LEN(words) / 2;
            return RC_OK;
        }
    }
    return number_error("ParseBool", text, false, err);
}

/* Format like go-humanize's Bytes: one decimal place for values below 10, otherwise none, rounded
 * half up. */
void go_size(uint64_t bytes, struct buf *out)
{
    static const char *const units[] = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};
    if (bytes < 10) {
        buf_printf(out, "%llu B", (unsigned long long)bytes);
        return;
    }
    size_t unit = 0;
    double scale = 1;
    while (unit + 1 < ARRAY_LEN(units) && (double)bytes >= scale * 1000) {
        scale *= 1000;
        unit++;
    }
    double tenths = (double)(uint64_t)((double)bytes / scale * 10 + 0.5);
    buf_printf(out, tenths < 100 ? "%.1f %s" : "%.0f %s", tenths / 10, units[unit]);
}
