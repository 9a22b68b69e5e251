#include "access/rights/key_text.h"

#include "core/base/text.h"
#include "core/base/value.h"
#include "core/text/utf8.h"

/* An interval that is more than this many keys and prefixes is printed as [FROM, TO). */
#define PATTERNS_MAX 10
#define NESTING_MAX  8 /* of parts inside the exceptions of other parts */

/* ---- bytes ---- */

/* c is one valid character of two or three bytes. */
static unsigned code_point(struct slice c)
{
    return c.n == 2 ? (c.p[0] & 0x1fu) << 6 | (c.p[1] & 0x3fu)
                    : (c.p[0] & 0x0fu) << 12 | (c.p[1] & 0x3fu) << 6 | (c.p[2] & 0x3fu);
}

/* Return the length of the first character if it is printable, and otherwise 0. */
static size_t printable_at(struct slice s)
{
    if (s.p[0] < 0x80)
        return s.p[0] >= ' ' && s.p[0] < 0x7f;
    struct slice c = slice_of(s.p, utf8_len(s));
    if (c.n == 0 || c.n == 4)
        return c.n;
    /* The direction isolates can reorder a line, and YAML forbids U+FFFE and U+FFFF. */
    unsigned code = code_point(c);
    bool unsafe = code == 0x61c || (code >= 0x2066 && code <= 0x2069) || code >= 0xfffe;
    return unsafe || text_hidden(c) ? 0 : c.n;
}

size_t key_text_printable_len(struct slice bytes)
{
    size_t n = 0;
    for (size_t len; n < bytes.n && (len = printable_at(slice_skip(bytes, n))) > 0;)
        n += len;
    return n;
}

static const char escaped_bytes[] = "\"\\\n\r\t";
static const char escape_letters[] = "\"\\nrt";

void key_text_quoted(struct buf *out, struct slice bytes)
{
    buf_append_u8(out, '"');
    for (size_t len; bytes.n > 0; bytes = slice_skip(bytes, len)) {
        const char *escaped = bytes.p[0] ? strchr(escaped_bytes, bytes.p[0]) : NULL;
        len = utf8_len(bytes);
        if (escaped) {
            buf_printf(out, "\\%c", escape_letters[escaped - escaped_bytes]);
        } else if (printable_at(bytes) && !slice_is(bytes, "*")) { /* a final star is no wildcard */
            buf_append(out, bytes.p, len);
        } else if (len > 1) {
            buf_printf(out, "\\u%04x", code_point(slice_of(bytes.p, len)));
        } else {
            buf_printf(out, "\\x%02x", bytes.p[0]);
            len = 1;
        }
    }
    buf_append_u8(out, '"');
}

/* Decode the escape that follows a backslash. Returns its length, or 0 if it is malformed. */
static size_t unescape(struct slice s, struct buf *out)
{
    const char *letter = s.n > 0 && s.p[0] ? strchr(escape_letters, s.p[0]) : NULL;
    if (letter) {
        buf_append_u8(out, (uint8_t)escaped_bytes[letter - escape_letters]);
        return 1;
    }
    bool is_byte = slice_has_prefix(s, SLICE_LIT("x"));
    size_t digits = is_byte ? 2 : 4;
    uint64_t code = 0;
    if (s.n <= digits || (!is_byte && s.p[0] != 'u') ||
        value_digits(slice_of(s.p + 1, digits), 16, 0xffff, &code) != RC_OK ||
        (code >= 0xd800 && code <= 0xdfff))
        return 0;
    if (is_byte)
        buf_append_u8(out, (uint8_t)code);
    else
        utf8_append((uint32_t)code, out);
    return 1 + digits;
}

bool key_text_unquote(struct slice *text, struct buf *out)
{
    if (!slice_has_prefix(*text, SLICE_LIT("\"")))
        return false;
    for (size_t i = 1; i < text->n; i++) {
        if (text->p[i] == '"') {
            *text = slice_skip(*text, i + 1);
            return true;
        }
        if (text->p[i] != '\\') {
            buf_append_u8(out, text->p[i]);
            continue;
        }
        size_t len = unescape(slice_skip(*text, i + 1), out);
        if (len == 0)
            return false;
        i += len;
    }
    return false;
}

static bool needs_quotes(struct slice s)
{
    if (s.n == 0 || s.p[0] == '[' || s.p[s.n - 1] == '*' || key_text_printable_len(s) < s.n)
        return true;
    for (size_t i = 0; i < s.n; i++)
        if (strchr(" ,;\"\\", s.p[i]))
            return true;
    return slice_is(s, "nothing") || slice_is(s, "except") || slice_is(s, "end");
}

void key_text_word(struct buf *out, struct slice bytes)
{
    if (needs_quotes(bytes))
        key_text_quoted(out, bytes);
    else
        buf_append_slice(out, bytes);
}

void key_text_interval(struct buf *out, struct key_interval i)
{
    struct slice prefix;
    if (key_interval_is_key(i)) {
        key_text_word(out, i.from);
    } else if (key_interval_is_prefix(i, &prefix)) {
        if (prefix.n > 0)
            key_text_word(out, prefix);
        buf_append_u8(out, '*');
    } else {
        buf_append_u8(out, '[');
        key_text_word(out, i.from);
        buf_append_str(out, ", ");
        if (i.to.n > 0)
            key_text_word(out, i.to);
        buf_append_str(out, i.to.n > 0 ? ")" : "end)");
    }
}

/* ---- sets ---- */

struct printer {
    struct buf *out;
    struct arena arena;
    const char *separator; /* goes before the next interval */
    bool started;
};

/* Split an interval into the adjacent keys and prefixes that it was probably merged from. Returns
 * their number, or 0 if there are too many. */
static size_t split(struct arena *a, struct key_interval i, struct key_interval v[PATTERNS_MAX])
{
    struct slice prefix;
    if (key_interval_is_prefix(i, &prefix)) {
        v[0] = i;
        return 1;
    }
    for (size_t n = 0; n < PATTERNS_MAX; i.from = v[n++].to) {
        v[n] = key_interval_of_prefix(a, i.from);
        if (key_bound_compare(v[n].to, i.to) > 0)
            v[n] = key_interval_of_key(a, i.from);
        if (slice_eq(v[n].to, i.to))
            return n + 1;
    }
    return 0;
}

static bool is_patterns(struct printer *p, struct key_interval i)
{
    struct key_interval v[PATTERNS_MAX];
    return split(&p->arena, i, v) > 0;
}

static void put(struct printer *p, struct key_interval i)
{
    struct key_interval v[PATTERNS_MAX];
    size_t n = split(&p->arena, i, v);
    for (size_t k = 0; k < (n > 0 ? n : 1); k++) {
        buf_append_str(p->out, p->started ? p->separator : "");
        key_text_interval(p->out, n > 0 ? v[k] : i);
        p->separator = ", ";
        p->started = true;
    }
}

/* Return true if s.v[0], which is not a list of patterns, and later intervals are what remains of
 * one prefix after exceptions. `last` becomes the index of the interval that ends the prefix. */
static bool find_prefix(struct printer *p, struct key_interval first, struct key_set s,
                        struct key_interval *whole, size_t *last)
{
    struct slice prefix = first.from;
    if (prefix.p[prefix.n - 1] == 0) /* the prefix itself is an exception, or it is empty */
        prefix.n--;
    *whole = key_interval_of_prefix(&p->arena, prefix);
    *last = 0;
    while (*last < s.n && key_bound_compare(s.v[*last].to, whole->to) < 0)
        ++*last;
    if (*last == s.n || key_bound_compare(s.v[*last].from, whole->to) >= 0)
        return false;
    return *last > 0 || !slice_eq(whole->from, first.from);
}

/* Print "PREFIX* except ...". Returns the keys of `inside` that the exceptions also exclude. */
static struct key_set put_with_exceptions(struct printer *p, struct key_interval whole,
                                          struct key_set inside, bool may_nest)
{
    struct key_set holes = key_set_subtract(&p->arena, (struct key_set){&whole, 1}, inside);
    struct key_interval *excluded = arena_alloc(&p->arena, holes.n * sizeof(*excluded));
    size_t n = 0;
    p->separator = "; ";
    put(p, whole);
    p->separator = " except ";
    for (size_t i = 0, last; i < holes.n; i += last + 1) {
        struct key_set rest = {holes.v + i, holes.n - i};
        struct key_interval *hole = &excluded[n++];
        if (!may_nest || is_patterns(p, rest.v[0]) ||
            !find_prefix(p, rest.v[0], rest, hole, &last) || !slice_eq(hole->to, rest.v[last].to) ||
            key_interval_equal(*hole, whole)) {
            *hole = rest.v[0];
            last = 0;
        }
        put(p, *hole);
    }
    p->separator = "; ";
    return key_set_intersect(&p->arena, inside, key_set_of(&p->arena, excluded, n));
}

/* NOLINTNEXTLINE(misc-no-recursion): the depth is at most NESTING_MAX */
static void put_set(struct printer *p, struct key_set s, unsigned depth)
{
    struct slice done = {0}; /* the keys below it are printed */
    while (s.n > 0) {
        struct key_interval first = s.v[0];
        struct key_interval whole;
        size_t last = 0;
        if (slice_cmp(first.from, done) < 0)
            first.from = done;
        if (is_patterns(p, first) || !find_prefix(p, first, s, &whole, &last)) {
            put(p, first);
            s = (struct key_set){s.v + 1, s.n - 1};
            continue;
        }
        struct key_set inside =
            key_set_within(&p->arena, s, (struct key_interval){first.from, whole.to});
        put_set(p, put_with_exceptions(p, whole, inside, depth < NESTING_MAX), depth + 1);
        done = whole.to;
        last += slice_eq(s.v[last].to, done);
        s = (struct key_set){s.v + last, s.n - last};
    }
}

void key_text_set(struct buf *out, struct key_set s)
{
    struct printer p = {out};
    if (s.n == 0)
        buf_append_str(out, "nothing");
    put_set(&p, s, 0);
    arena_fini(&p.arena);
}

const char *key_text_word_str(struct arena *a, struct slice bytes)
{
    AUTO(buf_fini) struct buf text = {0};
    key_text_word(&text, bytes);
    return arena_string(a, buf_slice(&text));
}

const char *key_text_interval_str(struct arena *a, struct key_interval i)
{
    AUTO(buf_fini) struct buf text = {0};
    key_text_interval(&text, i);
    return arena_string(a, buf_slice(&text));
}

const char *key_text_set_str(struct arena *a, struct key_set s)
{
    AUTO(buf_fini) struct buf text = {0};
    key_text_set(&text, s);
    return arena_string(a, buf_slice(&text));
}
