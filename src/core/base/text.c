#include "core/base/text.h"

#include "core/base/mem.h"

#include <stdio.h>

/* Invisible characters, as ranges of UTF-8 sequences (UTF-8 sorts in code point order). The joiners
 * U+200C and U+200D are omitted, because some writing systems need them within words. */
static const struct hidden {
    const char *first;
    const char *last;
    const char *name;
} hidden[] = {
    {" ", " ", "a space"},
    {"\t", "\t", "a tab"},
    {"\n", "\n", "a line feed"},
    {"\r", "\r", "a carriage return (Windows line ending)"},
    {"\x01", "\x1f", "a control character"},
    {"\x7f", "\x7f", "a control character"},
    {"\xc2\x80", "\xc2\x9f", "a control character"},
    {"\xc2\xa0", "\xc2\xa0", "a no-break space"},
    {"\xc2\xad", "\xc2\xad", "a soft hyphen"},
    {"\xe2\x80\x80", "\xe2\x80\x8a", "a non-ASCII space"},
    {"\xe2\x80\x8b", "\xe2\x80\x8b", "a zero-width space"},
    {"\xe2\x80\x8e", "\xe2\x80\x8f", "an invisible text direction mark"},
    {"\xe2\x80\xa8", "\xe2\x80\xa9", "an invisible line separator"},
    {"\xe2\x80\xaa", "\xe2\x80\xae", "an invisible text direction mark"},
    {"\xe2\x80\xaf", "\xe2\x80\xaf", "a no-break space"},
    {"\xe2\x81\xa0", "\xe2\x81\xa4", "an invisible character"},
    {"\xe3\x80\x80", "\xe3\x80\x80", "a non-ASCII space"},
    {"\xef\xbb\xbf", "\xef\xbb\xbf", "a byte-order mark"},
};

/* Straight quotation marks, and the typographic ones of word processors. */
static const char *const quotes[] = {
    "\"", "'", "\xe2\x80\x98", "\xe2\x80\x99", "\xe2\x80\x9c", "\xe2\x80\x9d", "\xe2\x80\x9e",
};

static const struct hidden *hidden_at(struct slice s)
{
    if (s.n == 0 || (s.p[0] > ' ' && s.p[0] < 0x7f))
        return NULL;
    for (size_t i = 0; i < ARRAY_LEN(hidden); i++) {
        size_t n = strlen(hidden[i].first);
        if (s.n >= n && memcmp(s.p, hidden[i].first, n) >= 0 && memcmp(s.p, hidden[i].last, n) <= 0)
            return &hidden[i];
    }
    return NULL;
}

static size_t quote_at(struct slice s)
{
    for (size_t i = 0; i < ARRAY_LEN(quotes); i++)
        if (slice_has_prefix(s, slice_str(quotes[i])))
            return strlen(quotes[i]);
    return 0;
}

/* Return the bytes of the last UTF-8 character of s. */
static struct slice last_of(struct slice s)
{
    size_t n = s.n > 0;
    while (n < s.n && n < 4 && (s.p[s.n - n] & 0xc0) == 0x80)
        n++;
    return slice_skip(s, s.n - n);
}

struct slice text_trim_blanks(struct slice s)
{
    const struct hidden *h;
    while ((h = hidden_at(s)))
        s = slice_skip(s, strlen(h->first));
    while (hidden_at(last_of(s)))
        s.n -= last_of(s).n;
    return s;
}

struct slice text_trim(struct slice s)
{
    s = text_trim_blanks(s);
    size_t before = quote_at(s);
    size_t behind = quote_at(last_of(s));
    if (before == 0 || behind == 0 || before + behind > s.n)
        return s;
    return text_trim_blanks(slice_of(s.p + before, s.n - before - behind));
}

/* Return the length in bytes of the dash at the start of s: 1 for an ASCII hyphen, 3 for an en
 * dash, em dash or minus sign, and 0 if there is no dash. */
static size_t dash_at(struct slice s)
{
    static const char *const longer[] = {"\xe2\x80\x93", "\xe2\x80\x94", "\xe2\x88\x92"};
    for (size_t i = 0; i < ARRAY_LEN(longer); i++)
        if (slice_has_prefix(s, slice_str(longer[i])))
            return strlen(longer[i]);
    return s.n > 0 && s.p[0] == '-';
}

struct slice text_behind_long_dash(struct slice s)
{
    size_t longest = 0;
    for (size_t n; (n = dash_at(s)) > 0; s = slice_skip(s, n))
        longest = n > longest ? n : longest;
    return longest > 1 ? s : (struct slice){0};
}

const char *text_hidden(struct slice s)
{
    for (; s.n > 0; s = slice_skip(s, 1)) {
        const struct hidden *h = s.p[0] == ' ' ? NULL : hidden_at(s);
        if (h)
            return h->name;
    }
    return NULL;
}

enum rc text_check(struct slice s, struct err *err)
{
    static const char quote[] = "a literal quotation mark";
    struct slice last = last_of(s);
    const struct hidden *first = hidden_at(s);
    const struct hidden *end = hidden_at(last);
    if (first || quote_at(s))
        return err_set(err, RC_INVALID, "the value begins with %s: remove that character",
                       first ? first->name : quote);
    if (end || quote_at(last))
        return err_set(err, RC_INVALID, "the value ends with %s: remove that character",
                       end ? end->name : quote);
    const char *inside = text_hidden(s);
    return inside ? err_set(err, RC_INVALID, "the value contains %s: remove that character", inside)
                  : RC_OK;
}

/* Decode the code point of a two- or three-byte UTF-8 sequence. */
static unsigned code_of(const uint8_t *p, size_t n)
{
    return n == 2 ? (p[0] & 0x1fu) << 6 | (p[1] & 0x3fu)
                  : (p[0] & 0x0fu) << 12 | (p[1] & 0x3fu) << 6 | (p[2] & 0x3fu);
}

/* Consume the first character of *s and write it to `out`, escaped if it is invisible. Returns the
 * number of bytes written. */
static size_t show_first(struct slice *s, char out[TEXT_SHOWN_MAX])
{
    const struct hidden *h = s->p[0] == ' ' ? NULL : hidden_at(*s);
    const uint8_t *p = s->p;
    size_t len = h ? strlen(h->first) : 1;
    *s = slice_skip(*s, len);
    if (len > 1)
        return (size_t)sprintf(out, "\\u%04x", code_of(p, len));
    if (*p == '\n' || *p == '\t' || *p == '\r')
        return (size_t)sprintf(out, "\\%c", *p == '\n' ? 'n' : *p == '\t' ? 't' : 'r');
    if (h || *p == '\0')
        return (size_t)sprintf(out, "\\x%02x", *p);
    out[0] = (char)*p;
    return 1;
}

void text_show(struct slice s, char *out, size_t max)
{
    char shown[TEXT_SHOWN_MAX];
    size_t n = 0;
    while (s.n > 0) {
        size_t len = show_first(&s, shown);
        if (n + len >= max)
            break;
        memcpy(out + n, shown, len);
        n += len;
    }
    out[n] = '\0';
}

const char *text_quote(struct slice s, char out[TEXT_QUOTED_MAX])
{
    size_t room = TEXT_QUOTED_MAX - TEXT_SHOWN_MAX - sizeof("...\"");
    size_t n = 0;
    out[n++] = '"';
    while (s.n > 0 && n <= room) {
        if (s.p[0] == '"' || s.p[0] == '\\')
            out[n++] = '\\';
        n += show_first(&s, out + n);
    }
    sprintf(out + n, s.n > 0 ? "...\"" : "\"");
    return out;
}

char *text_shown(struct slice s)
{
    size_t max = (s.n + 1) * TEXT_SHOWN_MAX;
    char *shown = mem_alloc(max);
    text_show(s, shown, max);
    return shown;
}

void text_append_shown(struct slice s, struct buf *out)
{
    AUTO(mem_free_at) char *shown = text_shown(s);
    buf_append_str(out, shown);
}

bool text_contains(struct slice text, const char *part)
{
    return text.n > 0 && memmem(text.p, text.n, part, strlen(part));
}

bool text_is_space(uint8_t c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

struct slice text_trim_space(struct slice s)
{
    while (s.n > 0 && text_is_space(s.p[0]))
        s = slice_skip(s, 1);
    while (s.n > 0 && text_is_space(s.p[s.n - 1]))
        s.n--;
    return s;
}
