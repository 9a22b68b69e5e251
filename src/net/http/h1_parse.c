#include "net/http/h1_parse.h"

#include "core/base/value.h"
#include "core/text/url_split.h"
#include "net/http/h2_head.h"

#include <strings.h>

#define H1_LENGTH_DIGITS 18u /* maximum digits of Content-Length; keeps it below 2^63 */
#define H1_CHUNK_DIGITS  15u /* maximum hex digits of a chunk size; keeps it below 2^60 */
#define H1_NAME_USUAL    32u /* field names up to this length use a stack buffer */

enum {
    IN_TOKEN = 1, /* RFC 9110 5.6.2: methods, field names */
    IN_TARGET =
        2,        /* Visible ASCII, and bytes above 0x7f, because clients send v2 keys unescaped. */
    IN_HOST = 4,  /* RFC 3986 3.2.2 and a port; no userinfo */
    IN_VALUE = 8, /* RFC 9110 5.5: visible ASCII, space, tab, and bytes above 0x7f */
};

/* Return the set of IN_* syntax elements in which the byte is allowed. */
static unsigned byte_class(uint8_t c)
{
    enum { BOTH = IN_TOKEN | IN_HOST };
    /* clang-format off */
    __extension__ static const uint8_t words[256] = {
        ['a' ... 'z'] = BOTH, ['A' ... 'Z'] = BOTH, ['0' ... '9'] = BOTH,
        ['!'] = BOTH, ['$'] = BOTH, ['%'] = BOTH, ['&'] = BOTH, ['\''] = BOTH, ['*'] = BOTH,
        ['+'] = BOTH, ['-'] = BOTH, ['.'] = BOTH, ['_'] = BOTH, ['~'] = BOTH,
        ['#'] = IN_TOKEN, ['^'] = IN_TOKEN, ['`'] = IN_TOKEN, ['|'] = IN_TOKEN,
        ['('] = IN_HOST, [')'] = IN_HOST, [','] = IN_HOST, [';'] = IN_HOST, ['='] = IN_HOST,
        [':'] = IN_HOST, ['['] = IN_HOST, [']'] = IN_HOST,
    };
    /* clang-format on */
    if (c > ' ' && c != 0x7f)
        return words[c] | (unsigned)(IN_TARGET | IN_VALUE);
    return c == ' ' || c == '\t' ? IN_VALUE : 0;
}

static inline bool all_in(struct slice s, unsigned set)
{
    for (size_t i = 0; i < s.n; i++)
        if (!(byte_class(s.p[i]) & set))
            return false;
    return true;
}

bool h1_may_begin(uint8_t c)
{
    return byte_class(c) & IN_TOKEN;
}

enum h1_found h1_scan_head(struct h1_scan *scan, struct slice in)
{
    while (scan->at < in.n) {
        const uint8_t *lf = memchr(in.p + scan->at, '\n', in.n - scan->at);
        if (!lf) {
            scan->at = in.n;
            return H1_FOUND_NOTHING;
        }
        size_t end = (size_t)(lf - in.p);
        scan->at = end + 1;
        size_t cr = end > scan->line && in.p[end - 1] == '\r';
        if (scan->line == 0)
            scan->bare = !cr;
        if (scan->bare == (cr == 1))
            return H1_FOUND_BAD;
        bool empty = end - cr == scan->line;
        scan->line = end + 1;
        if (empty)
            return H1_FOUND_HEAD;
    }
    return H1_FOUND_NOTHING;
}

static const struct h1_refusal accepted = {0, NULL};

static struct h1_refusal bad(const char *why)
{
    return (struct h1_refusal){400, why};
}

/* Set *out to the text before the first `sep`, and advance *in past `sep`. Returns false if `sep`
 * is not found. */
static inline bool cut(struct slice *in, const char *sep, struct slice *out)
{
    size_t n = strlen(sep);
    const uint8_t *at = in->n ? memchr(in->p, sep[0], in->n) : NULL;
    if (at && n > 1 && !slice_has_prefix(slice_skip(*in, (size_t)(at - in->p)), slice_of(sep, n)))
        at = memmem(in->p, in->n, sep, n);
    if (!at)
        return false;
    *out = slice_of(in->p, (size_t)(at - in->p));
    *in = slice_skip(*in, out->n + n);
    return true;
}

static bool equal_fold(struct slice s, const char *lit)
{
    return s.n == strlen(lit) && strncasecmp((const char *)s.p, lit, s.n) == 0;
}

/* Parse the request target (RFC 9112 3.2): origin-form, absolute-form, or * for OPTIONS. */
static struct h1_refusal parse_target(struct slice target, struct http_stream *s)
{
    struct http_request *r = &s->request;
    if (target.n == 0 || !all_in(target, IN_TARGET))
        return bad("malformed request target");
    if (target.p[0] == '/') {
        r->path = arena_copy(&s->arena, target);
        return accepted;
    }
    if (slice_eq(target, SLICE_LIT("*")) && slice_eq(r->method, SLICE_LIT("OPTIONS"))) {
        r->path = SLICE_LIT("*");
        return accepted;
    }
    size_t scheme = slice_has_prefix_fold(target, SLICE_LIT("http://"))    ? 7
                    : slice_has_prefix_fold(target, SLICE_LIT("https://")) ? 8
                                                                           : 0;
    if (scheme == 0)
        return bad("request target is neither a path nor an http URI");
    struct url_parts parts = url_split(slice_skip(target, scheme), "/?");
    struct slice rest = parts.rest;
    if (parts.authority.n == 0 || !all_in(parts.authority, IN_HOST))
        return bad("malformed authority in request target");
    r->authority = arena_copy(&s->arena, parts.authority);
    if (rest.n && rest.p[0] == '/') {
        r->path = arena_copy(&s->arena, rest);
        return accepted;
    }
    /* empty path: insert "/" before any query */
    uint8_t *path = arena_alloc(&s->arena, rest.n + 1);
    path[0] = '/';
    if (rest.n)
        memcpy(path + 1, rest.p, rest.n);
    r->path = slice_of(path, rest.n + 1);
    return accepted;
}

static struct h1_refusal parse_version(struct slice v, struct h1_head *out)
{
    if (!slice_has_prefix(v, SLICE_LIT("HTTP/")) || v.n != 8 || v.p[5] < '0' || v.p[5] > '9' ||
        v.p[6] != '.' || v.p[7] < '0' || v.p[7] > '9')
        return bad("malformed HTTP version");
    if (v.p[5] != '1' || v.p[7] > '1')
        return (struct h1_refusal){505, "unsupported protocol version"};
    out->minor = (unsigned)(v.p[7] - '0');
    return accepted;
}

static struct h1_refusal parse_request_line(struct slice line, struct http_stream *s,
                                            struct h1_head *out)
{
    struct slice method;
    struct slice target;
    if (!cut(&line, " ", &method) || !cut(&line, " ", &target))
        return bad("malformed request line");
    if (method.n == 0 || !all_in(method, IN_TOKEN))
        return bad("malformed method");
    struct h1_refusal no = parse_version(line, out);
    if (no.status)
        return no;
    s->request.method = arena_copy(&s->arena, method);
    if (!http_stream_count(s, method.n, target.n))
        return (struct h1_refusal){431, "request target too long"};
    return parse_target(target, s);
}

static struct h1_refusal parse_field(struct slice line, struct http_stream *s)
{
    struct slice name;
    /* Reject obsolete line folding (RFC 9112 5.2). */
    if (line.p[0] == ' ' || line.p[0] == '\t')
        return bad("folded header line");
    if (!cut(&line, ":", &name) || name.n == 0 || !all_in(name, IN_TOKEN))
        return bad("malformed header name"); /* includes space before the colon (RFC 9112 5.1) */
    if (!http_value_is_valid(line))
        return bad("control character in header value");
    uint8_t usual[H1_NAME_USUAL];
    uint8_t *lower = name.n <= sizeof(usual) ? usual : arena_alloc(&s->arena, name.n);
    for (size_t i = 0; i < name.n; i++)
        lower[i] = name.p[i] >= 'A' && name.p[i] <= 'Z' ? name.p[i] | 0x20 : name.p[i];
    if (!http_stream_add(s, slice_of(lower, name.n), http_trim(line)))
        return (struct h1_refusal){431, "header list too large"};
    return accepted;
}

/* The headers that determine the message's framing, its host and the connection's lifetime. */
struct fields {
    struct slice length;
    struct slice coding;
    struct slice host;
    struct slice expect;
    bool close;
    bool keep_alive;
};

bool h1_has_token(const struct http_request *r, const char *name, const char *token)
{
    bool found = false;
    for (size_t i = 0; i < r->header_count; i++) {
        struct slice list = r->headers[i].value;
        struct slice item;
        if (!slice_is(r->headers[i].name, name))
            continue;
        while (cut(&list, ",", &item))
            found |= equal_fold(http_trim(item), token);
        found |= equal_fold(http_trim(list), token);
    }
    return found;
}

static struct h1_refusal collect(const struct http_request *r, struct fields *f)
{
    static const struct {
        struct slice name;
        const char *twice;
        size_t at;
    } single[] = {
        {SLICE_INIT("content-length"), "more than one Content-Length",
         offsetof(struct fields, length)},
        {SLICE_INIT("transfer-encoding"), "more than one Transfer-Encoding",
         offsetof(struct fields, coding)},
        {SLICE_INIT("host"), "more than one Host header", offsetof(struct fields, host)},
        {SLICE_INIT("expect"), "more than one Expect header", offsetof(struct fields, expect)},
    };
    f->close = h1_has_token(r, "connection", "close");
    f->keep_alive = h1_has_token(r, "connection", "keep-alive");
    for (size_t i = 0; i < r->header_count; i++) {
        struct slice name = r->headers[i].name;
        for (size_t k = 0; k < ARRAY_LEN(single); k++) {
            struct slice *slot = (struct slice *)(void *)((char *)f + single[k].at);
            if (!slice_eq(name, single[k].name))
                continue;
            if (slot->p)
                return bad(single[k].twice);
            *slot = r->headers[i].value;
        }
    }
    return accepted;
}

static struct h1_refusal check_host(const struct fields *f, struct http_stream *s,
                                    const struct h1_head *out)
{
    if (!f->host.p)
        return out->minor == 1 ? bad("missing required Host header") : accepted;
    if (!all_in(f->host, IN_HOST))
        return bad("malformed Host header");
    if (s->request.authority.n == 0) /* RFC 9112 3.2.2: an absolute target overrides Host */
        s->request.authority = f->host;
    return accepted;
}

static struct h1_refusal check_length(struct slice v, struct h1_head *out)
{
    if (v.n > H1_LENGTH_DIGITS || value_digits(v, 10, INT64_MAX, &out->length) != RC_OK)
        return bad("malformed Content-Length");
    out->framing = out->length ? H1_LENGTH : H1_NO_BODY;
    return accepted;
}

/* Determine the body's framing (RFC 9112 6.3). Reject Content-Length combined with
 * Transfer-Encoding, and chunked encoding in HTTP/1.0, because both enable request smuggling. */
static struct h1_refusal check_framing(const struct fields *f, struct h1_head *out)
{
    out->framing = H1_NO_BODY;
    if (f->coding.p && f->length.p)
        return bad("both Content-Length and Transfer-Encoding");
    if (f->length.p)
        return check_length(f->length, out);
    if (!f->coding.p)
        return accepted;
    if (out->minor == 0)
        return bad("Transfer-Encoding in HTTP/1.0");
    if (!equal_fold(f->coding, "chunked"))
        return (struct h1_refusal){501, "unsupported transfer encoding"};
    out->framing = H1_CHUNKED;
    return accepted;
}

static struct h1_refusal check_request_head(struct http_stream *s, struct h1_head *out)
{
    struct fields f = {0};
    struct h1_refusal no = collect(&s->request, &f);
    if (!no.status)
        no = check_host(&f, s, out);
    if (!no.status)
        no = check_framing(&f, out);
    if (no.status)
        return no;
    if (f.expect.p && out->minor == 1) {
        if (!equal_fold(f.expect, "100-continue"))
            return (struct h1_refusal){417, "unsupported Expect header"};
        out->expect_continue = out->framing != H1_NO_BODY;
    }
    out->keep_alive = !f.close && (out->minor == 1 || f.keep_alive);
    return accepted;
}

/* Cut the first line from *in, and set *end to its line ending (CRLF or LF). Returns false if there
 * is no complete line. */
static bool first_line(struct slice *in, const char **end, struct slice *line)
{
    const uint8_t *lf = memchr(in->p, '\n', in->n);
    *end = !lf || lf == in->p || lf[-1] != '\r' ? "\n" : "\r\n";
    return cut(in, *end, line);
}

static struct h1_refusal parse_fields(struct slice in, const char *end, struct http_stream *s)
{
    struct h1_refusal no = accepted;
    for (struct slice line; !no.status && cut(&in, end, &line) && line.n;)
        no = parse_field(line, s);
    return no;
}

struct h1_refusal h1_parse_head(struct slice in, struct http_stream *s, struct h1_head *out)
{
    struct h1_head head = {0};
    struct slice line;
    const char *end;
    if (!first_line(&in, &end, &line))
        return bad("malformed request line");
    s->request.version = 1;
    struct h1_refusal no = parse_request_line(line, s, &head);
    if (!no.status)
        no = parse_fields(in, end, s);
    if (!no.status && slice_eq(s->request.method, SLICE_LIT("CONNECT")))
        no = (struct h1_refusal){405, "the CONNECT method is not supported"};
    if (!no.status)
        no = check_request_head(s, &head);
    head.bare = end[0] == '\n';
    if (!no.status && head.bare && head.framing != H1_NO_BODY)
        no = bad("line does not end in CRLF");
    head.keep_alive &= !head.bare;
    if (!no.status)
        *out = head;
    return no;
}

/* Parse a status line such as "HTTP/1.1 200 OK" (RFC 9112 4). The reason phrase and the space
 * before it are optional. */
static struct h1_refusal parse_status_line(struct slice line, struct http_stream *s,
                                           struct h1_head *out)
{
    struct slice version;
    if (!cut(&line, " ", &version) || line.n < 3 || (line.n > 3 && line.p[3] != ' '))
        return bad("malformed status line");
    s->status = 0;
    for (size_t i = 0; i < 3; i++) {
        if (line.p[i] < '0' || line.p[i] > '9')
            return bad("malformed status line");
        s->status = (uint16_t)(s->status * 10 + (line.p[i] - '0'));
    }
    return s->status < 100 ? bad("malformed status line") : parse_version(version, out);
}

struct h1_refusal h1_parse_response(struct slice in, struct http_stream *s, struct h1_head *out)
{
    struct h1_head head = {0};
    struct fields f = {0};
    struct slice line;
    const char *end;
    struct h1_refusal no = bad("malformed status line");
    if (first_line(&in, &end, &line))
        no = parse_status_line(line, s, &head);
    if (!no.status)
        no = parse_fields(in, end, s);
    if (!no.status)
        no = collect(&s->request, &f);
    if (!no.status)
        no = check_framing(&f, &head);
    if (no.status)
        return no;
    /* Determine where the response body ends (RFC 9112 6.3). */
    if (s->bodiless || s->status < 200 || s->status == 204 || s->status == 304)
        head.framing = H1_NO_BODY;
    else if (!f.length.p && !f.coding.p)
        head.framing = H1_TO_END;
    head.keep_alive = !f.close && (head.minor == 1 || f.keep_alive) && head.framing != H1_TO_END;
    *out = head;
    return no;
}

/* Parse one byte of a chunk's size line. Returns false if the byte is invalid. */
static bool size_byte(struct h1_chunks *c, uint8_t b)
{
    if (++c->line > H1_CHUNK_LINE_MAX)
        return false;
    if (c->state == H1_CHUNK_EXTENSION) {
        if (b == '\r')
            c->state = H1_CHUNK_SIZE_LF;
        return b == '\r' || (++c->waste <= H1_CHUNK_WASTE && (byte_class(b) & IN_VALUE));
    }
    int digit = hex_digit(b);
    if (digit >= 0) {
        c->state = H1_CHUNK_SIZE;
        c->left = c->left << 4 | (uint64_t)digit;
        return c->line <= H1_CHUNK_DIGITS;
    }
    if (c->state != H1_CHUNK_SIZE || (b != '\r' && b != ';'))
        return false;
    c->state = b == ';' ? H1_CHUNK_EXTENSION : H1_CHUNK_SIZE_LF;
    return true;
}

/* Parse a byte of the trailer section: fields, which are checked and dropped, then an empty
 * line. */
static bool trailer_byte(struct h1_chunks *c, uint8_t b)
{
    if (++c->line > H1_TRAILER_MAX)
        return false;
    if (c->state == H1_TRAILER_FIRST) {
        c->state = b == '\r' ? H1_CHUNKS_LF : H1_TRAILER_NAME;
        return b == '\r' || (byte_class(b) & IN_TOKEN);
    }
    if (c->state == H1_TRAILER_NAME) {
        if (b == ':')
            c->state = H1_TRAILER_VALUE;
        return b == ':' || (byte_class(b) & IN_TOKEN);
    }
    if (b == '\r')
        c->state = H1_TRAILER_LF;
    return b == '\r' || (byte_class(b) & IN_VALUE);
}

/* Parse one byte of the chunked framing, that is, any byte except chunk data. Returns false if the
 * byte is invalid. */
static bool chunk_byte(struct h1_chunks *c, uint8_t b)
{
    static const enum h1_chunk_state after_lf[] = {
        [H1_CHUNK_DATA_LF] = H1_CHUNK_SIZE_FIRST,
        [H1_TRAILER_LF] = H1_TRAILER_FIRST,
        [H1_CHUNKS_LF] = H1_CHUNKS_END,
    };
    switch (c->state) {
    case H1_CHUNK_SIZE_FIRST:
    case H1_CHUNK_SIZE:
    case H1_CHUNK_EXTENSION:
        return size_byte(c, b);
    case H1_CHUNK_SIZE_LF:
        c->state = c->left ? H1_CHUNK_DATA : H1_TRAILER_FIRST;
        c->line = 0;
        return b == '\n';
    case H1_CHUNK_DATA_CR:
        c->state = H1_CHUNK_DATA_LF;
        return b == '\r';
    case H1_CHUNK_DATA_LF:
    case H1_TRAILER_LF:
    case H1_CHUNKS_LF:
        c->state = after_lf[c->state];
        return b == '\n';
    case H1_TRAILER_FIRST:
    case H1_TRAILER_NAME:
    case H1_TRAILER_VALUE:
        return trailer_byte(c, b);
    case H1_CHUNK_DATA:
    case H1_CHUNKS_END:
        break;
    }
    return false;
}

enum h1_step h1_chunks_next(struct h1_chunks *c, struct slice *in, size_t max, struct slice *piece)
{
    while (in->n && c->state != H1_CHUNKS_END) {
        if (c->state == H1_CHUNK_DATA) {
            size_t n = c->left < in->n ? (size_t)c->left : in->n;
            n = n < max ? n : max;
            *piece = slice_of(in->p, n);
            *in = slice_skip(*in, n);
            c->left -= n;
            if (c->left == 0)
                c->state = H1_CHUNK_DATA_CR;
            return H1_STEP_PIECE;
        }
        uint8_t b = in->p[0];
        *in = slice_skip(*in, 1);
        if (!chunk_byte(c, b))
            return H1_STEP_BAD;
    }
    return c->state == H1_CHUNKS_END ? H1_STEP_END : H1_STEP_MORE;
}
