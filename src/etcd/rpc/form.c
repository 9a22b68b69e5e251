#include "etcd/rpc/form.h"

#include "core/text/percent.h"
#include "core/text/utf8.h"
#include "etcd/rpc/media_type.h"

#define BOUNDARY_MAX 70u /* maximum length of a multipart boundary (RFC 2046 5.1.1) */

static void note(struct form *f, const char *error, const char *explain)
{
    if (f->error)
        return;
    f->error = error;
    f->explain = explain;
}

/* Record the error for an invalid percent escape. `rest` starts at the '%'. Like Go, quote at most
 * three bytes. */
static void note_escape(struct form *f, struct slice rest, struct arena *arena)
{
    if (f->error)
        return;
    AUTO(buf_fini) struct buf text = {0};
    struct slice shown = slice_of(rest.p, rest.n < 3 ? rest.n : 3);
    bool is_text = utf8_valid(shown);
    buf_append_str(&text, "invalid URL escape \"");
    for (size_t i = 0; i < shown.n; i++) {
        uint8_t c = shown.p[i];
        if (c == '"' || c == '\\')
            buf_printf(&text, "\\%c", c);
        else if (c >= '\a' && c <= '\r')
            buf_printf(&text, "\\%c", "abtnvfr"[c - '\a']);
        else if (c < ' ' || c == 0x7f || (c > 0x7f && !is_text))
            buf_printf(&text, "\\x%02x", c);
        else
            buf_append_u8(&text, c);
    }
    buf_append(&text, "\"", 2);
    note(f, (const char *)arena_copy(arena, buf_slice(&text)).p,
         "encode a percent sign as %25, for example with curl --data-urlencode");
}

static bool unescape(struct form *f, struct slice in, struct arena *arena, struct slice *out)
{
    *out = in;
    if (!slice_has_byte(in, '%') && !slice_has_byte(in, '+'))
        return true;
    const uint8_t *invalid;
    *out = percent_decode(in, PERCENT_PLUS_IS_SPACE, arena_alloc(arena, in.n), &invalid);
    if (invalid)
        note_escape(f, slice_skip(in, (size_t)(invalid - in.p)), arena);
    return !invalid;
}

/* Grow f->v to hold the pairs in `text`, which are separated by `between`. Returns false if there
 * are too many pairs. */
static bool make_room(struct form *f, struct slice text, struct slice between, struct arena *arena)
{
    size_t more = 1;
    const uint8_t *at;
    while (more <= FORM_PAIRS_MAX && (at = memmem(text.p, text.n, between.p, between.n))) {
        text = slice_skip(text, (size_t)(at - text.p) + between.n);
        more++;
    }
    if (more > FORM_PAIRS_MAX) {
        note(f, "number of URL query parameters exceeded limit",
             "encode an ampersand in a value as %26, for example with curl --data-urlencode");
        return false;
    }
    struct form_pair *v = arena_alloc(arena, (f->n + more) * sizeof(*v));
    for (size_t i = 0; i < f->n; i++)
        v[i] = f->v[i];
    f->v = v;
    return true;
}

void form_parse(struct form *f, struct slice text, struct arena *arena)
{
    bool first = !f->error;
    if (text.n == 0 || !make_room(f, text, SLICE_LIT("&"), arena))
        return;
    bool plain = !slice_has_byte(text, '%') && !slice_has_byte(text, '+') &&
                 !slice_has_byte(text, ';'); /* the common case: nothing to decode */
    while (text.n > 0) {
        struct slice pair = slice_take_until(&text, '&');
        struct slice value = pair;
        struct slice name = slice_take_until(&value, '=');
        struct form_pair *next = &f->v[f->n];
        if (pair.n > 0 && plain) {
            f->v[f->n++] = (struct form_pair){name, value};
        } else if (slice_has_byte(pair, ';')) {
            if (first) /* as in Go, this error overrides an earlier escape error */
                f->error = NULL;
            note(f, "invalid semicolon separator in query",
                 "encode a semicolon as %3B, for example with curl --data-urlencode");
        } else if (pair.n > 0 && unescape(f, name, arena, &next->name) &&
                   unescape(f, value, arena, &next->value)) {
            f->n++;
        }
    }
}

/* ---- multipart/form-data ---- */

/* Set *before to the text up to the next `mark`, and advance *in past the mark. Returns false if
 * there is no mark. */
static bool take_until(struct slice *in, struct slice mark, struct slice *before)
{
    const uint8_t *at = in->n ? memmem(in->p, in->n, mark.p, mark.n) : NULL;
    if (!at)
        return false;
    *before = slice_of(in->p, (size_t)(at - in->p));
    *in = slice_skip(*in, before->n + mark.n);
    return true;
}

/* Parse one part, which consists of the rest of the boundary line, headers, an empty line and the
 * value. */
static bool read_part(struct slice part, struct form_pair *out)
{
    const struct slice end = SLICE_LIT("\r\n");
    struct slice line;
    *out = (struct form_pair){0};
    if (!take_until(&part, end, &line))
        return false;
    while (take_until(&part, end, &line)) {
        struct media_type disposition;
        struct slice value = line;
        if (line.n == 0) {
            out->value = part;
            return out->name.p != NULL;
        }
        if (slice_eq_fold(slice_take_until(&value, ':'), SLICE_LIT("content-disposition")) &&
            !media_type_parse(value, &disposition))
            out->name = media_type_parameter(&disposition, "name");
    }
    return false;
}

/* Parse a multipart body (RFC 2046 5.1.1). */
static void parse_parts(struct form *f, struct slice boundary, struct slice body,
                        struct arena *arena)
{
    AUTO(buf_fini) struct buf line = {0};
    buf_append_str(&line, "\r\n--");
    buf_append_slice(&line, boundary);
    struct slice between = buf_slice(&line);
    struct slice part;
    bool good = boundary.n > 0 && boundary.n <= BOUNDARY_MAX && body.n > 0;
    if (good && !make_room(f, body, between, arena))
        return;
    if (good && slice_has_prefix(body, slice_skip(between, 2)))
        body = slice_skip(body, between.n - 2);
    else
        good = good && take_until(&body, between, &part);
    while (good && !slice_has_prefix(body, SLICE_LIT("--"))) {
        good = take_until(&body, between, &part) && read_part(part, &f->v[f->n]);
        f->n += good;
    }
    if (!good)
        note(f, "malformed multipart form",
             "the content type must name the boundary, each part must have a name, and the last "
             "boundary must end with two dashes");
}

void form_parse_body(struct form *f, struct slice type, struct slice body, struct arena *arena)
{
    const struct slice usual = SLICE_LIT("application/x-www-form-urlencoded");
    struct media_type t;
    t.type = type;
    const char *why = type.n == 0 || slice_eq(type, usual) ? NULL : media_type_parse(type, &t);
    if (why)
        note(f, why, "send Content-Type: application/x-www-form-urlencoded");
    else if (slice_eq_fold(t.type, usual))
        form_parse(f, body, arena);
    else if (body.n > 0 && slice_eq_fold(t.type, SLICE_LIT("multipart/form-data")))
        parse_parts(f, media_type_parameter(&t, "boundary"), body, arena);
}

struct slice form_value(const struct form *f, const char *name)
{
    for (size_t i = 0; i < f->n; i++)
        if (slice_is(f->v[i].name, name))
            return f->v[i].value;
    return (struct slice){0};
}

bool form_has(const struct form *f, const char *name, struct slice value)
{
    for (size_t i = 0; i < f->n; i++)
        if (slice_is(f->v[i].name, name) && slice_eq(f->v[i].value, value))
            return true;
    return false;
}
