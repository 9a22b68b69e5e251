#include "core/text/json_write.h"

#include "core/base/base64.h"
#include "core/base/must.h"
#include "core/base/wr.h"
#include "core/text/utf8.h"

#include <inttypes.h>

/* ---- Strings ---- */

/* Return true for a byte that needs no escaping in any of the JSON output styles (enum
 * json_dialect). */
static bool is_plain(uint8_t c)
{
    return c >= ' ' && c < 0x7f && c != '"' && c != '\\' && c != '<' && c != '>' && c != '&';
}

#define EACH(byte) (UINT64_MAX / 255 * (byte)) /* repeats the byte in all 8 bytes of a uint64_t */

/* Like is_plain, but for eight bytes at once, and DEL counts as plain. The expression sets the high
 * bit of each byte that is not plain:
 * - A non-ASCII byte already has that bit.
 * - For a control character, subtracting ' ' sets the bit.
 * - A quote, backslash, &, < or > becomes zero through XOR, and subtracting 1 then sets the bit. */
static bool are_eight_plain(const uint8_t *p)
{
    uint64_t v = load_u64(p);
    uint64_t quote_or_and = (v | EACH('"' ^ '&')) ^ EACH('&');
    uint64_t less_or_more = (v | EACH('<' ^ '>')) ^ EACH('>');
    return !((v | (v - EACH(' ')) | (quote_or_and - EACH(1)) | (less_or_more - EACH(1)) |
              ((v ^ EACH('\\')) - EACH(1))) &
             EACH(128));
}

static bool is_go(enum json_dialect dialect)
{
    return dialect == JSON_GO || dialect == JSON_V2;
}

static void append_ascii(struct buf *out, enum json_dialect dialect, uint8_t c)
{
    static const char hex[] = "0123456789abcdef";
    static const char letters[][' '] = {
        [JSON_PROTO] = {['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't', ['\b'] = 'b', ['\f'] = 'f'},
        [JSON_GO] = {['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't', ['\b'] = 'b', ['\f'] = 'f'},
        [JSON_V2] = {['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't'},
        [JSON_LOG] = {['\n'] = 'n'},
    };
    if (c < ' ' && letters[dialect][c])
        buf_append(out, (const char[]){'\\', letters[dialect][c]}, 2);
    else if (c < ' ' || (c == 0x7f ? dialect == JSON_LOG : is_go(dialect)))
        buf_append(out, (const char[]){'\\', 'u', '0', '0', hex[c >> 4], hex[c & 15]}, 6);
    else
        buf_append_u8(out, c);
}

/* Append the first character of s, escaped if necessary, and return the number of bytes consumed.
 * That character is never a plain byte, a quote or a backslash, because the caller handles
 * those. */
static size_t append_special(struct buf *out, enum json_dialect dialect, struct slice s)
{
    size_t n = dialect == JSON_LOG ? 1 : utf8_len(s);
    if (s.p[0] < 0x80)
        append_ascii(out, dialect, s.p[0]);
    else if (n == 0)
        buf_append_str(out, is_go(dialect) ? "\\ufffd" : "\xef\xbf\xbd");
    else if (is_go(dialect) && s.p[0] == 0xe2 && s.p[1] == 0x80 && (s.p[2] | 1) == 0xa9)
        buf_append_str(out, s.p[2] & 1 ? "\\u2029" : "\\u2028");
    else
        buf_append(out, s.p, n);
    return n ? n : 1;
}

void json_quote(struct buf *out, enum json_dialect dialect, struct slice s)
{
    size_t max = dialect == JSON_LOG ? JSON_LOG_LINE_MAX : SIZE_MAX;
    buf_append_u8(out, '"');
    while (s.n > 0 && out->n < max) {
        size_t n = 0;
        while (dialect != JSON_LOG && n + 8 <= s.n && are_eight_plain(s.p + n))
            n += 8;
        /* If fewer than 8 bytes remain, check them in one step by testing the last 8 bytes of the
         * string. That range overlaps bytes that were already checked. */
        if (n > 0 && n + 8 > s.n && are_eight_plain(s.p + s.n - 8))
            n = s.n;
        while (n < s.n && is_plain(s.p[n]))
            n++;
        if (n > 0) {
            buf_append(out, s.p, n < max - out->n ? n : max - out->n);
        } else if (s.p[0] == '"' || s.p[0] == '\\') {
            /* A fast path for quotes and backslashes, which are frequent if the string itself
             * contains JSON. */
            memcpy(buf_extend(out, 2), (const uint8_t[]){'\\', s.p[0]}, 2);
            n = 1;
        } else {
            n = append_special(out, dialect, s);
        }
        s = slice_skip(s, n);
    }
    buf_append_u8(out, '"');
}

/* ---- Other values ---- */

void json_unsigned(struct buf *out, uint64_t v)
{
    uint8_t digits[20];
    size_t at = sizeof(digits);
    do
        digits[--at] = (uint8_t)('0' + v % 10);
    while ((v /= 10) > 0);
    buf_append(out, digits + at, sizeof(digits) - at);
}

void json_signed(struct buf *out, int64_t v)
{
    if (v < 0)
        buf_append_u8(out, '-');
    json_unsigned(out, v < 0 ? 0 - (uint64_t)v : (uint64_t)v);
}

void json_base64(struct buf *out, struct slice bytes)
{
    buf_append_u8(out, '"');
    base64_encode(bytes, out);
    buf_append_u8(out, '"');
}

/* ---- Objects and arrays ---- */

static void new_line(const struct json_writer *w)
{
    buf_printf(w->out, "\n%*s", 2 * (int)w->depth, "");
}

static void begin(struct json_writer *w, const char *name, bool is_array)
{
    must(w->depth < 64);
    buf_append_u8(json_next(w, name), is_array ? '[' : '{');
    w->arrays = w->arrays << 1 | is_array;
    w->depth++;
    w->comma = false;
}

struct json_writer json_begin(struct buf *out, enum json_dialect dialect)
{
    struct json_writer w = {out, dialect};
    begin(&w, NULL, false);
    return w;
}

void json_begin_object(struct json_writer *w, const char *name)
{
    begin(w, name, false);
}

void json_begin_array(struct json_writer *w, const char *name)
{
    begin(w, name, true);
}

void json_end(struct json_writer *w)
{
    must(w->depth > 0);
    w->depth--;
    if (w->indent && w->comma)
        new_line(w);
    buf_append_u8(w->out, w->arrays & 1 ? ']' : '}');
    w->arrays >>= 1;
    w->comma = true;
}

void json_end_or_null(struct json_writer *w)
{
    bool empty = !w->comma;
    json_end(w);
    if (empty) {
        w->out->n -= strlen("[]");
        buf_append_str(w->out, "null");
    }
}

void json_finish(struct json_writer *w)
{
    while (w->depth > 0)
        json_end(w);
}

void json_finish_line(struct json_writer *w)
{
    json_finish(w);
    buf_append_u8(w->out, '\n');
}

/* ---- Members and elements ---- */

struct buf *json_next(struct json_writer *w, const char *name)
{
    if (w->comma)
        buf_append_u8(w->out, ',');
    w->comma = true;
    if (w->indent && w->depth > 0)
        new_line(w);
    if (name) {
        buf_append_u8(w->out, '"');
        buf_append_str(w->out, name);
        buf_append(w->out, "\": ", w->indent ? 3 : 2);
    }
    return w->out;
}

void json_put_value(struct json_writer *w, const char *name, struct log_value value)
{
    struct buf *out = json_next(w, name);
    if (value.kind == LOG_KIND_STR)
        json_quote(out, w->dialect, value.s);
    else if (value.kind == LOG_KIND_BOOL)
        buf_append_str(out, value.u ? "true" : "false");
    else if (value.kind == LOG_KIND_HEX)
        buf_printf(out, "\"%" PRIx64 "\"", value.u);
    else if (value.kind == LOG_KIND_I64)
        json_signed(out, value.i);
    else
        json_unsigned(out, value.u);
}

void json_put_strings(struct json_writer *w, const char *name, const struct slice *v, size_t n)
{
    json_begin_array(w, name);
    for (size_t i = 0; i < n; i++)
        json_put_value(w, NULL, BYTES(v[i]));
    json_end(w);
}

void json_put_pairs(struct json_writer *w, const struct log_pair *pairs)
{
    for (; pairs->name; pairs++)
        json_put_value(w, pairs->name, pairs->value);
}

void json_put_object_pairs(struct json_writer *w, const char *name, const struct log_pair *pairs)
{
    json_begin_object(w, name);
    json_put_pairs(w, pairs);
    json_end(w);
}
