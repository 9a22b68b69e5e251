/* text - models of the text functions that several parsers share.
 *
 * The proofs of parsers/text*.c and primitives/base64.c show that the real functions do what these
 * models assume. Such a proof includes the real source, and defines REAL_TEXT, REAL_VALUE and so on
 * to omit the models of that source. */
#ifndef PROOFS_LIB_TEXT_H
#define PROOFS_LIB_TEXT_H

#include "lib/buf.h"
/* The models must come first. */
#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/base/value.h"
#include "core/text/percent.h"
#include "core/text/url_split.h"
#include "core/text/utf8.h"

static struct slice any_part_of(struct slice s)
{
    CHECK(is_slice(s));
    return any_slice_of(any_up_to(s.n));
}

static enum rc any_failure(void)
{
    enum rc rc = ANY(enum rc);
    ASSUME(rc != RC_OK);
    return rc;
}

/* ---- Messages ---- */

#ifndef REAL_ERR
/* The model does not write *err, so that no INDUCTION has to list it. It is therefore valid only
 * for code that does not branch on *err, and that passes the message only to a "%s". */
enum rc err_set(struct err *err, enum rc rc, const char *fmt, ...)
{
    CHECK(!err || can_write(err, sizeof(*err)));
    CHECK_FORMAT(fmt);
    return rc;
}
#endif

char *mem_printf(const char *fmt, ...)
{
    CHECK_FORMAT(fmt);
    return any_string(OBJECT_MAX);
}

/* ---- core/base/text.h ---- */

#ifndef REAL_TEXT
struct slice text_trim(struct slice s)
{
    return any_part_of(s);
}

struct slice text_trim_blanks(struct slice s)
{
    return any_part_of(s);
}

struct slice text_trim_space(struct slice s)
{
    return any_part_of(s);
}

const char *text_hidden(struct slice s)
{
    CHECK(is_slice(s));
    return s.n > 0 && any_bool() ? any_string(OBJECT_MAX) : NULL;
}

void text_show(struct slice s, char *out, size_t max)
{
    CHECK(is_slice(s) && max > 0);
    print_anything(out, max);
}

const char *text_quote(struct slice s, char out[TEXT_QUOTED_MAX])
{
    text_show(s, out, TEXT_QUOTED_MAX);
    return out;
}
#endif

/* ---- core/base/value.h ---- */

#ifndef REAL_VALUE
enum rc value_uint(struct slice text, enum value_unit unit, uint64_t max, uint64_t *out,
                   struct err *err)
{
    CHECK(is_slice(text) && (unsigned)unit <= VALUE_S && (!err || can_write(err, sizeof(*err))));
    if (text.n == 0 || any_bool())
        return any_failure();
    *out = any_up_to(max);
    return RC_OK;
}

enum rc value_digits(struct slice text, unsigned base, uint64_t max, uint64_t *out)
{
    CHECK(base != 1 && base <= 16);
    return value_uint(text, VALUE_ONES, max, out, NULL);
}

bool value_hex_read(struct slice text, size_t n, uint8_t *out)
{
    CHECK(is_slice(text));
    overwrite(out, n);
    return text.n == 2 * n && any_bool();
}

void value_hex_write(struct slice bytes, char *out)
{
    CHECK(is_slice(bytes));
    if (bytes.n > 0)
        print_anything(out, 2 * bytes.n + 1);
}
#endif

/* ---- core/base/base64.h ---- */

void base64_encode(struct slice in, struct buf *out)
{
    (void)buf_extend(out, (in.n + 2) / 3 * 4);
    CHECK(is_slice(in));
}

enum rc base64_decode(struct slice in, struct buf *out)
{
    buf_reserve(out, in.n / 4 * 3 + 3);
    CHECK(is_slice(in));
    out->n += any_up_to(in.n / 4 * 3 + 2);
    return any_bool() ? RC_OK : RC_MALFORMED;
}

/* ---- core/text/utf8.h ---- */

#ifndef REAL_UTF8
bool utf8_valid(struct slice s)
{
    CHECK(is_slice(s));
    return any_bool();
}

size_t utf8_len(struct slice s)
{
    CHECK(is_slice(s) && s.n > 0);
    return any_up_to(s.n < 4 ? s.n : 4);
}

void utf8_append(uint32_t c, struct buf *out)
{
    CHECK(c <= 0x10ffff);
    buf_append_anything(out, 1 + any_up_to(3));
}
#endif

/* ---- core/text/percent.h ---- */

#ifndef REAL_PERCENT
int percent_escape_value(struct slice text)
{
    CHECK(is_slice(text));
    return text.n >= 3 && any_bool() ? ANY(uint8_t) : -1;
}

struct slice percent_decode(struct slice text, enum percent_plus plus, uint8_t *out,
                            const uint8_t **invalid)
{
    CHECK(is_slice(text));
    overwrite(out, text.n);
    size_t at = ANY(size_t);
    if (invalid)
        *invalid = at < text.n ? text.p + at : NULL;
    size_t n = any_up_to(text.n);
    ASSUME(n > 0 || text.n == 0);
    return slice_of(out, n);
}

bool percent_append(struct slice text, struct buf *out)
{
    buf_reserve(out, text.n);
    out->n += any_part_of(text).n;
    return any_bool();
}

struct slice percent_copy(struct slice text, struct arena *arena)
{
    size_t n = any_part_of(text).n;
    uint8_t *copy = any_bytes(n + 1);
    ASSUME(copy[n] == '\0' && (n > 0 || text.n == 0));
    return slice_of(copy, n);
}
#endif

/* ---- core/text/url_split.h ---- */

#ifndef REAL_URL_SPLIT
struct slice url_take_scheme(struct slice *text)
{
    struct slice scheme = any_part_of(*text);
    if (text->n - scheme.n < 3 || any_bool())
        return (struct slice){0};
    *text = any_slice_of(text->n - scheme.n - 3);
    return scheme;
}

struct url_parts url_split(struct slice text, const char *delimiters)
{
    struct slice authority = any_part_of(text);
    CHECK(is_string(delimiters));
    return (struct url_parts){.authority = authority,
                              .has_userinfo = any_bool(),
                              .user = any_part_of(authority),
                              .password = any_part_of(authority),
                              .host_port = any_part_of(authority),
                              .rest = any_slice_of(text.n - authority.n)};
}

struct url_host url_split_host(struct slice host_port)
{
    return (struct url_host){any_part_of(host_port), any_bool(), any_part_of(host_port)};
}
#endif

#endif
