#include "doctor/status/html.h"

#include "core/os/time_zone.h"
#include "core/text/utf8.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <time.h>

#define ESCAPE_MAX  12 /* buffer size for one escaped character */
#define MEASURE_MAX 1e15

/* Characters that a browser does not draw, or that reorder the text around them. */
static bool is_invisible(uint32_t c)
{
    static const uint32_t ranges[][2] = {
        {0x80, 0xa0},       /* C1 controls and the no-break space */
        {0xad, 0xad},       /* soft hyphen */
        {0x61c, 0x61c},     /* Arabic letter mark */
        {0x115f, 0x1160},   /* Hangul fillers */
        {0x180e, 0x180e},   /* Mongolian vowel separator */
        {0x200b, 0x200f},   /* zero-width characters and direction marks */
        {0x2028, 0x202e},   /* line separators, direction embeddings and overrides */
        {0x2060, 0x206f},   /* invisible operators and direction isolates */
        {0x3164, 0x3164},   /* Hangul filler */
        {0xfdd0, 0xfdef},   /* noncharacters */
        {0xfeff, 0xfeff},   /* byte-order mark */
        {0xfff9, 0xfffb},   /* annotation marks */
        {0xe0000, 0xe007f}, /* tags */
    };
    for (size_t i = 0; i < ARRAY_LEN(ranges); i++)
        if (c >= ranges[i][0] && c <= ranges[i][1])
            return true;
    return (c & 0xfffe) == 0xfffe;
}

/* character is one valid UTF-8 sequence of at least two bytes. */
static uint32_t code_point(struct slice character)
{
    uint32_t c = character.p[0] & (0xffu >> (character.n + 1));
    for (size_t i = 1; i < character.n; i++)
        c = c << 6 | (character.p[i] & 0x3fu);
    return c;
}

/* Return the page's form of one character or of one invalid byte. */
static struct slice escape(struct slice character, char room[ESCAPE_MAX])
{
    uint8_t first = character.p[0];
    if (character.n > 1) {
        uint32_t c = code_point(character);
        if (!is_invisible(c))
            return character;
        snprintf(room, ESCAPE_MAX, c > 0xffff ? "\\U%08" PRIx32 : "\\u%04" PRIx32, c);
        return slice_str(room);
    }
    switch (first) {
    case '&':
        return SLICE_LIT("&amp;");
    case '<':
        return SLICE_LIT("&lt;");
    case '>':
        return SLICE_LIT("&gt;");
    case '"':
        return SLICE_LIT("&quot;");
    case '\'':
        return SLICE_LIT("&#39;");
    default:
        if (first >= ' ' && first < 0x7f)
            return character;
        snprintf(room, ESCAPE_MAX, "\\x%02x", first);
        return slice_str(room);
    }
}

bool html_text(struct slice text, size_t max, struct buf *out)
{
    while (text.n > 0) {
        char room[ESCAPE_MAX];
        size_t n = utf8_len(text);
        n += n == 0;
        const struct slice shown = escape(slice_of(text.p, n), room);
        if (shown.n > max) {
            buf_append_str(out, HTML_ELLIPSIS);
            return false;
        }
        buf_append_slice(out, shown);
        max -= shown.n;
        text = slice_skip(text, n);
    }
    return true;
}

void html_count(uint64_t n, struct buf *out)
{
    char digits[24];
    int count = snprintf(digits, sizeof(digits), "%" PRIu64, n);
    for (int i = 0; i < count; i++) {
        if (i > 0 && (count - i) % 3 == 0)
            buf_append_u8(out, ',');
        buf_append_u8(out, (uint8_t)digits[i]);
    }
}

static bool is_known(double value)
{
    return isfinite(value) && value >= 0 && value < MEASURE_MAX;
}

void html_measure(double value, struct buf *out)
{
    static const char *const suffixes[] = {"", "k", "M", "G", "T", "P"};
    size_t unit = 0;
    if (!is_known(value)) {
        buf_append_str(out, HTML_DASH);
        return;
    }
    for (; value >= 999.5; unit++)
        value /= 1000;
    unsigned tenths = (unsigned)(value * 10 + 0.5);
    if (value > 0 && tenths == 0)
        buf_append_str(out, "&lt;0.1");
    else if (tenths < 100 && tenths % 10 != 0)
        buf_printf(out, "%u.%u%s", tenths / 10, tenths % 10, suffixes[unit]);
    else
        buf_printf(out, "%u%s", (unsigned)(value + 0.5), suffixes[unit]);
}

void html_latency(double seconds, struct buf *out)
{
    bool long_one = seconds >= 0.9995;
    html_measure(long_one ? seconds : seconds * 1000, out);
    if (is_known(seconds))
        buf_append_str(out, long_one ? " s" : " ms");
}

void html_span(uint64_t seconds, struct buf *out)
{
    static const struct {
        uint64_t seconds;
        const char *name;
    } units[] = {{86400, "days"}, {3600, "hours"}, {60, "minutes"}, {1, "s"}};
    size_t i = 0;
    while (i + 1 < ARRAY_LEN(units) && seconds < 2 * units[i].seconds)
        i++;
    html_count(seconds / units[i].seconds, out);
    buf_printf(out, " %s", units[i].name);
}

void html_time(int64_t unix_s, enum html_time_form form, struct buf *out)
{
    char text[64];
    struct tm tm;
    size_t n = 0;
    if (time_zone_local(&(time_t){(time_t)unix_s}, &tm))
        n = form == HTML_TIME_OF_DAY ? strftime(text, sizeof(text), "%T", &tm)

                                     : strftime(text, sizeof(text), "%F %T %Z", &tm);
    html_text(n > 0 ? slice_of(text, n) : SLICE_LIT(HTML_DASH), sizeof(text), out);
}

const char *html_plural(uint64_t n)
{
    return n == 1 ? "" : "s";
}
