#include "db/v2store/text.h"

#include "core/base/wr.h"
#include "core/text/utf8.h"

#define NS_A_SECOND   1000000000
#define SECONDS_A_DAY 86400

static bool is_plain(uint8_t c)
{
    return c >= ' ' && c < 0x80 && c != '"' && c != '\\' && c != '<' && c != '>' && c != '&';
}

#define EACH(byte) (UINT64_MAX / 255 * (byte)) /* eight of them */

/* Subtracting sets the high bit of a byte that is below a space, or that the xor has made zero. */
static bool are_eight_plain(const uint8_t *p)
{
    uint64_t v = load_u64(p);
    uint64_t quote_or_and = (v | EACH('"' ^ '&')) ^ EACH('&');
    uint64_t less_or_more = (v | EACH('<' ^ '>')) ^ EACH('>');
    return !((v | (v - EACH(' ')) | (quote_or_and - EACH(1)) | (less_or_more - EACH(1)) |
              ((v ^ EACH('\\')) - EACH(1))) &
             EACH(128));
}

/* The character that s begins with is not plain. Returns its length. */
static size_t append_special(struct buf *out, struct slice s)
{
    static const char hex[] = "0123456789abcdef";
    size_t n = utf8_len(s);
    uint8_t c = s.p[0];
    if (n == 0)
        buf_append_str(out, "\\ufffd");
    else if (c == '"' || c == '\\')
        buf_append(out, (const uint8_t[]){'\\', c}, 2);
    else if (c == '\n')
        buf_append_str(out, "\\n");
    else if (c == '\r')
        buf_append_str(out, "\\r");
    else if (c == '\t')
        buf_append_str(out, "\\t");
    else if (n == 1)
        buf_append(out, (const char[]){'\\', 'u', '0', '0', hex[c >> 4], hex[c & 15]}, 6);
    else if (c == 0xe2 && s.p[1] == 0x80 && (s.p[2] | 1) == 0xa9)
        buf_append_str(out, s.p[2] & 1 ? "\\u2029" : "\\u2028");
    else
        buf_append(out, s.p, n);
    return n ? n : 1;
}

void v2_text_string(struct buf *out, struct slice s)
{
    buf_append_u8(out, '"');
    while (s.n > 0) {
        size_t n = 0;
        while (n + 8 <= s.n && are_eight_plain(s.p + n))
            n += 8;
        while (n < s.n && is_plain(s.p[n]))
            n++;
        if (n > 0)
            buf_append(out, s.p, n);
        else
            n = append_special(out, s);
        s = slice_skip(s, n);
    }
    buf_append_u8(out, '"');
}

void v2_text_number(struct buf *out, uint64_t v)
{
    uint8_t digits[20];
    size_t at = sizeof(digits);
    do
        digits[--at] = (uint8_t)('0' + v % 10);
    while ((v /= 10) > 0);
    buf_append(out, digits + at, sizeof(digits) - at);
}

/* Divide *v, rounding down, and return the remainder. */
static int split(int64_t *v, int unit)
{
    int64_t rest = *v % unit;
    *v = *v / unit - (rest < 0);
    return (int)(rest < 0 ? rest + unit : rest);
}

static int days_of_year(int year)
{
    return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 366 : 365;
}

static int days_of_month(int year, int month)
{
    static const int days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    return days[month] + (month == 1 && days_of_year(year) == 366);
}

void v2_text_time(struct buf *out, int64_t ns)
{
    int64_t left = ns;
    int fraction = split(&left, NS_A_SECOND);
    int second = split(&left, SECONDS_A_DAY);
    int day = (int)left;
    int year = 1970;
    int month = 0;
    while (day < 0)
        day += days_of_year(--year);
    while (day >= days_of_year(year))
        day -= days_of_year(year++);
    while (month < 11 && day >= days_of_month(year, month))
        day -= days_of_month(year, month++);
    buf_printf(out, "\"%04d-%02d-%02dT%02d:%02d:%02d.%09d", year, month + 1, day + 1, second / 3600,
               second / 60 % 60, second % 60, fraction);
    while (out->p[out->n - 1] == '0')
        out->n--;
    out->n -= fraction == 0; /* the point */
    buf_append_str(out, "Z\"");
}
