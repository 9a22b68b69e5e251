/* The heads of HTTP/1 requests and responses, for all inputs and any number of headers.
 *
 * An accepted request has a path that is not empty, as lib/rpc_http.h assumes. */
#include "lib/http1_state.h"

STUBS(slice_skip, slice_is, slice_eq_fold, http_trim);
IGNORES(http_stream_count);

#define LOOP_all_in_1       INDUCTION(i <= s.n, HAVOC(i))
#define LOOP_h1_scan_head_1 INDUCTION(true, HAVOC(*scan))
#define LOOP_parse_field_1  INDUCTION(i <= name.n, HAVOC(i), __CPROVER_havoc_object(lower))
#define LOOP_parse_fields_1                                                                        \
    INDUCTION(is_refusal(no), havoc_slice(&in), HAVOC(line), no = any_refusal())
#define LOOP_h1_has_token_1 INDUCTION(true, pick_header(r, &i), found = any_bool())
#define LOOP_h1_has_token_2 INDUCTION(true, havoc_slice(&list), HAVOC(item), found = any_bool())
#define LOOP_collect_1      INDUCTION(true, pick_header(r, &i), havoc_fields(f))

struct fields;
static void havoc_fields(struct fields *f);

#include "net/http/h1_parse.c"

static void havoc_fields(struct fields *f)
{
    havoc_slice(&f->length);
    havoc_slice(&f->coding);
    havoc_slice(&f->host);
    havoc_slice(&f->expect);
}

/* ---- Functions that http_headers.c and http2_fields.c prove ---- */

bool http_value_is_valid(struct slice s)
{
    CHECK(is_slice(s));
    return any_bool();
}

/* stub_parse_fields models the effect on the list of headers. */
bool http_stream_add(struct http_stream *s, struct slice name, struct slice value)
{
    CHECK(is_slice(name) && is_slice(value));
    return any_bool();
}

/* ---- Functions that this file proves ---- */

/* CBMC misreads the ranges in the table of byte_class, so the proofs must not use its contents. */
bool stub_all_in(struct slice s, unsigned set)
{
    CHECK(is_slice(s));
    return any_bool();
}

bool stub_cut(struct slice *in, const char *sep, struct slice *out)
{
    CHECK(is_slice(*in) && is_string(sep) && sep[0] != '\0');
    if (any_bool())
        return false;
    *out = any_slice();
    *in = any_slice();
    return true;
}

static bool has_path_if_accepted(const struct http_request *r, struct h1_refusal no)
{
    return no.status != 0 || r->path.n > 0;
}

struct h1_refusal stub_parse_target(struct slice target, struct http_stream *s)
{
    CHECK(is_slice(target) && is_slice(s->request.method));
    havoc_slice(&s->request.path);
    havoc_slice(&s->request.authority);
    struct h1_refusal no = any_refusal();
    ASSUME(has_path_if_accepted(&s->request, no));
    return no;
}

struct h1_refusal stub_parse_fields(struct slice in, const char *end, struct http_stream *s)
{
    CHECK(is_slice(in) && is_string(end) && end[0] != '\0');
    set_any_headers(&s->request);
    return any_refusal();
}

bool stub_h1_has_token(const struct http_request *r, const char *name, const char *token)
{
    CHECK(has_header_list(r) && is_string(name) && is_string(token));
    return any_bool();
}

struct h1_refusal stub_collect(const struct http_request *r, struct fields *f)
{
    CHECK(has_header_list(r));
    havoc_fields(f);
    f->close = any_bool();
    f->keep_alive = any_bool();
    return any_refusal();
}

/* ---- Proofs ---- */

static const char *any_separator(void)
{
    const char *sep = any_string(OBJECT_MAX);
    ASSUME(sep[0] != '\0'); /* the stubs check this */
    return sep;
}

void prove_scan(void)
{
    PLANTED("net/http/h1_parse.c", "end > scan->line && ", "");
    struct h1_scan scan = ANY(struct h1_scan);
    struct slice in = any_slice();
    enum h1_found found = h1_scan_head(&scan, in);
    CHECK(found != H1_FOUND_HEAD || (scan.at > 0 && scan.at <= in.n));
    REACH(found == H1_FOUND_HEAD);
}

void prove_classes(void)
{
    PLANTED("net/http/h1_parse.c", "words[256]", "words[128]");
    bool fine = h1_may_begin(ANY(uint8_t)) && all_in(any_slice(), ANY(unsigned));
    REACH(fine);
}

void prove_cut(void)
{
    PLANTED("net/http/h1_parse.c", "at && n > 1", "at && n > 2");
    struct slice in = any_slice();
    struct slice out;
    bool found = cut(&in, any_separator(), &out);
    CHECK(is_slice(in) && (!found || is_slice(out)));
    REACH(found && out.n > 0);
}

void prove_target(void)
{
    STUBS(all_in);
    PLANTED("net/http/h1_parse.c", "arena, rest.n + 1", "arena, rest.n");
    struct http_stream s = {.request.method = any_slice()};
    struct h1_refusal no = parse_target(any_slice(), &s);
    CHECK(is_slice(s.request.path) && is_slice(s.request.authority));
    CHECK(is_refusal(no) && has_path_if_accepted(&s.request, no));
    REACH(no.status == 0 && s.request.authority.n > 0);
}

void prove_fields(void)
{
    STUBS(all_in, cut);
    PLANTED("net/http/h1_parse.c", "name.n <= sizeof(usual)", "name.n <= sizeof(usual) + 1");
    struct http_stream s = {0};
    struct h1_refusal no = parse_fields(any_slice(), any_separator(), &s);
    CHECK(is_refusal(no));
    REACH(no.status == 0);
}

void prove_token(void)
{
    STUBS(cut);
    PLANTED("net/http/h1_parse.c", "s.n == strlen(lit) && strncasecmp((const char *)s.p, lit, s.n)",
            "strncasecmp((const char *)s.p, lit, strlen(lit))");
    struct http_request r;
    set_any_headers(&r);
    bool found = h1_has_token(&r, any_string(OBJECT_MAX), any_string(OBJECT_MAX));
    REACH(found);
}

void prove_collect(void)
{
    STUBS(h1_has_token);
    PLANTED("net/http/h1_parse.c", "k < ARRAY_LEN(single)", "k <= ARRAY_LEN(single)");
    struct http_request r;
    struct fields f = {0};
    set_any_headers(&r);
    havoc_fields(&f);
    struct h1_refusal no = collect(&r, &f);
    havoc_fields(&f); /* checks the four slices */
    CHECK(is_refusal(no));
    REACH(no.status == 400);
}

/* A head is not empty (prove_scan), and a request begins on a new stream. */
void prove_request(void)
{
    STUBS(all_in, cut, parse_target, parse_fields, collect);
    PLANTED("net/http/h1_parse.c", " || v.n != 8", "");
    struct http_stream s = {0};
    struct h1_head head;
    struct h1_refusal no = h1_parse_head(any_slice_of(1 + any_up_to(OBJECT_MAX)), &s, &head);
    CHECK(is_slice(s.request.method) && is_slice(s.request.path) && is_slice(s.request.authority));
    CHECK(is_refusal(no) && has_path_if_accepted(&s.request, no));
    REACH(no.status == 0 && head.framing == H1_CHUNKED && head.expect_continue);
}

void prove_response(void)
{
    STUBS(cut, parse_fields, collect);
    PLANTED("net/http/h1_parse.c", "line.n > 3 &&", "line.n >= 3 &&");
    struct http_stream s = ANY(struct http_stream);
    struct h1_head head;
    struct h1_refusal no = h1_parse_response(any_slice_of(1 + any_up_to(OBJECT_MAX)), &s, &head);
    CHECK(is_refusal(no));
    REACH(no.status == 0 && head.framing == H1_TO_END);
}
