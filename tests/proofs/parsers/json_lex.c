/* The JSON scanner, for all inputs.
 *
 * Each function starts in any state that satisfies is_lex, and must do what its stub in
 * lib/json_lex.h assumes. */
#include "lib/json_lex.h"

#define LOOP_json_position_1 INDUCTION(true, HAVOC(i), HAVOC(*line), HAVOC(*column))
#define LOOP_word_len_1      INDUCTION(n <= s.n && n <= JSON_QUOTE_MAX, HAVOC(n))
#define LOOP_json_peek_1                                                                           \
    INDUCTION(has_advanced(&start, l) && (l->at == start.at || is_space(next_byte(&start))),       \
              HAVOC(l->at))
#define LOOP_plain_run_1 INDUCTION(n <= s.n, HAVOC(n))
#define LOOP_string_escaped_1                                                                      \
    INDUCTION(has_advanced(&start, l), havoc_cursor(l), havoc_buf(scratch))
#define LOOP_digits_1            INDUCTION(n <= s.n && at + n <= s.n, HAVOC(n))
#define LOOP_exponent_1          INDUCTION(v >= 0 && v <= EXPONENT_MAX, HAVOC(at), HAVOC(v))
#define LOOP_json_number_whole_1 INDUCTION(true, HAVOC(i), HAVOC(v))
#define LOOP_json_number_whole_2 INDUCTION(true, HAVOC(i), HAVOC(v))
#define LOOP_json_skip_1                                                                           \
    INDUCTION(has_advanced(&start, l) && n.depth <= JSON_DEPTH_MAX, havoc_cursor(l),               \
              havoc_buf(scratch), HAVOC(n), first = any_bool())
#define LOOP_json_span_feed_1 INDUCTION(true, HAVOC(i), HAVOC(*s), *complete = any_bool())

#define EXPONENT_MAX 9999999999

#include "core/text/json_lex.c"

static struct json_lex lex;

/* ---- Errors ---- */

/* A message must stay within lex.why, and have room for its NUL. */
int stub_vsnprintf(char *out, size_t size, const char *format, va_list args)
{
    CHECK(out >= lex.why && out < lex.why + JSON_WHY_MAX);
    CHECK(size > 0 && size <= JSON_WHY_MAX - (size_t)(out - lex.why));
    check_format(format, args);
    return ANY(int);
}

/* fail_at relies on the length of its prefix. Each "%zu" yields at most 20 digits. */
int stub_snprintf(char *out, size_t size, const char *format, ...)
{
    CHECK(out == lex.why && size > 0 && size <= JSON_WHY_MAX);
    size_t longest = 0;
    va_list args;
    va_start(args, format);
    for (const char *c = format; *c; c++) {
        if (*c != '%') {
            longest++;
        } else if (c[1] == 's') {
            longest += strlen(va_arg(args, const char *));
        } else {
            CHECK(c[1] == 'z' && c[2] == 'u');
            (void)va_arg(args, size_t);
            longest += 20;
        }
    }
    va_end(args);
    return (int)any_up_to(longest);
}
UNWIND(stub_snprintf, 40);

static bool has_failed(void)
{
    return has_advanced(&start, &lex) && lex.at == start.at && lex.failed != RC_OK;
}

void prove_fail(void)
{
    STUBS(snprintf, vsnprintf);
    PLANTED("core/text/json_lex.c", "sizeof(l->why) - (size_t)n", "sizeof(l->why)");
    lex = any_lex();
    size_t pos = any_up_to(lex.all.n);
    if (any_bool())
        json_fail(&lex, any_failure(), pos, "%s", "text");
    else if (any_bool())
        json_fail_syntax(&lex, pos, "%s", "text");
    else
        json_fail_end(&lex);
    CHECK(has_failed());
    REACH(start.failed == RC_OK && lex.failed == RC_LIMIT);
}

void prove_position(void)
{
    PLANTED("core/text/json_lex.c", " && i < all.n", "");
    size_t line;
    size_t column;
    json_position(any_slice(), ANY(size_t), &line, &column);
    REACH(line > 1);
}

bool stub_fail_unseen(struct json_lex *l, size_t pos, struct slice rest)
{
    CHECK(is_lex(l) && pos <= l->all.n && is_slice(rest) && rest.n > 0);
    if (any_bool())
        stub_json_fail_end(l);
    return l->failed != RC_OK;
}

void prove_unseen(void)
{
    STUBS(json_fail_syntax);
    PLANTED("core/text/json_lex.c", "s.n > 1 && (s.p[0]", "s.n > 0 && (s.p[0]");
    lex = any_lex();
    struct slice rest = any_slice();
    ASSUME(rest.n > 0); /* stub_fail_unseen checks this */
    bool failed = fail_unseen(&lex, any_up_to(lex.all.n), rest);
    CHECK(has_advanced(&start, &lex) && lex.at == start.at && failed == (lex.failed != RC_OK));
    REACH(!failed);
}

void prove_unexpected(void)
{
    STUBS(slice_skip, fail_unseen, json_number_len, json_fail_syntax, json_fail_end);
    CADICAL();
    PLANTED("core/text/json_lex.c", "'\"', rest.n - 1)", "'\"', rest.n)");
    lex = any_lex();
    size_t pos = ANY(size_t);
    json_fail_unexpected(&lex, pos);
    CHECK(has_failed());
    REACH(pos < lex.all.n);
}

/* ---- Tokens ---- */

void prove_peek(void)
{
    PLANTED("core/text/json_lex.c", "while (l->at < l->all.n)", "while (l->at <= l->all.n)");
    lex = any_lex();
    uint8_t c = json_peek(&lex);
    CHECK(has_advanced(&start, &lex) && has_peeked(&lex, c) && (c == 0 || lex.at < lex.all.n));
    REACH(c == '{' && lex.at > start.at);
}

void prove_take(void)
{
    PLANTED("core/text/json_lex.c", " || l->at == l->all.n", "");
    lex = any_lex();
    uint8_t c = ANY(uint8_t);
    bool taken = json_take(&lex, c);
    CHECK(has_advanced(&start, &lex));
    CHECK(!taken || (lex.at > start.at && may_take(&start, c)));
    REACH(taken);
}

void prove_word(void)
{
    STUBS(slice_skip, json_peek);
    PLANTED("core/text/json_lex.c", "rest.n > want.n", "rest.n >= want.n");
    lex = any_lex();
    bool taken = json_take_word(&lex, any_string(OBJECT_MAX));
    CHECK(has_advanced(&start, &lex));
    REACH(taken && lex.at > start.at);
}

void prove_more(void)
{
    STUBS(json_peek, json_take, json_fail_unexpected);
    PLANTED("core/text/json_lex.c", "json_peek(l) == end", "l->all.p[l->at] == end");
    lex = any_lex();
    bool first = any_bool();
    bool more = json_more(&lex, ANY(uint8_t), &first);
    CHECK(has_advanced(&start, &lex) && (!more || lex.failed == RC_OK));
    REACH(more);
}

void prove_each(void)
{
    STUBS(json_take, json_fail_unexpected, json_take_word, json_more);
    CADICAL();
    PLANTED("core/text/json_lex.c", "brackets[1]", "brackets[2]");
    lex = any_lex();
    bool first = any_bool();
    bool more = json_each(&lex, (const char *)any_bytes(2), &first);
    CHECK(has_advanced(&start, &lex));
    REACH(more);
}

/* ---- Strings ---- */

size_t stub_plain_run(struct slice s)
{
    CHECK(is_slice(s));
    return any_up_to(s.n);
}

size_t stub_unescape(struct slice s, struct buf *out)
{
    rewrite_buf(out);
    return stub_plain_run(s);
}

struct slice stub_string_escaped(struct json_lex *l, struct slice head, struct buf *scratch)
{
    stub_json_skip(l, scratch);
    CHECK(is_slice(head));
    return any_bool() ? buf_slice(scratch) : (struct slice){0};
}

void prove_plain_run(void)
{
    PLANTED("core/text/json_lex.c", "n < s.n && s.p[n] >= ' '", "s.p[n] >= ' '");
    struct slice s = any_slice();
    size_t n = plain_run(s);
    CHECK(n <= s.n);
    REACH(n > 0);
}

void prove_unescape(void)
{
    STUBS(slice_skip);
    PLANTED("core/text/json_lex.c", "s.n < 4", "s.n < 3");
    struct slice s = any_slice();
    struct buf out = any_buf();
    size_t n = unescape(s, &out);
    CHECK(n <= s.n && is_buf(&out));
    REACH(n == 11);
}

void prove_escaped(void)
{
    STUBS(slice_skip, plain_run, unescape, json_fail_syntax, json_fail_end);
    PLANTED("core/text/json_lex.c", "if (rest.n == 0)", "if (l->at > l->all.n)");
    lex = any_lex();
    struct buf scratch = any_buf();
    struct slice s = string_escaped(&lex, any_slice(), &scratch);
    CHECK(has_advanced(&start, &lex) && is_buf(&scratch));
    CHECK(s.p ? s.p == scratch.p && s.n == scratch.n : s.n == 0);
    REACH(s.n > 0);
}

void prove_text(void)
{
    STUBS(json_take, plain_run, string_escaped, json_fail_syntax, json_fail_unexpected);
    PLANTED("core/text/json_lex.c", "found.n < rest.n && ", "");
    lex = any_lex();
    struct buf scratch = any_buf();
    struct slice s = json_text(&lex, &scratch);
    CHECK(has_advanced(&start, &lex));
    CHECK(is_json_text(s, &scratch));
    REACH(s.n > 0);
}

void prove_name(void)
{
    STUBS(json_peek, json_take, json_text, json_fail_syntax, json_fail_unexpected);
    PLANTED("core/text/json_lex.c", "'?' : l->all.p[l->at]", "'?' : l->all.p[l->at + 1]");
    lex = any_lex();
    struct buf scratch = any_buf();
    struct slice s = json_name(&lex, &scratch);
    CHECK(has_advanced(&start, &lex) && is_slice(s) && is_buf(&scratch));
    REACH(s.n > 0);
}

/* ---- Numbers ---- */

size_t stub_digits(struct slice s, size_t at)
{
    CHECK(is_slice(s) && at <= s.n);
    size_t n = any_up_to(s.n);
    ASSUME(at + n <= s.n);
    return n;
}

void prove_digits(void)
{
    PLANTED("core/text/json_lex.c", "at + n < s.n", "n < s.n");
    struct slice s = any_slice();
    size_t at = any_up_to(s.n);
    size_t n = digits(s, at);
    CHECK(n <= s.n && at + n <= s.n);
    REACH(n > 0);
}

void prove_number_len(void)
{
    STUBS(digits);
    PLANTED("core/text/json_lex.c", "n += n < s.n && ", "n += ");
    struct slice s = any_slice();
    size_t n = json_number_len(s);
    CHECK(n <= s.n);
    REACH(n > 0);
}

void prove_number(void)
{
    STUBS(slice_skip, json_peek, json_number_len, json_fail_unexpected);
    PLANTED("core/text/json_lex.c", "slice_of(rest.p, n);\n}", "slice_of(rest.p, n + 1);\n}");
    lex = any_lex();
    struct slice s = json_number(&lex);
    CHECK(has_advanced(&start, &lex) && is_slice(s));
    REACH(s.n > 0);
}

void prove_whole(void)
{
    STUBS(slice_skip, digits);
    PLANTED("core/text/json_lex.c", "= whole_n < s.n && ", "= ");
    bool negative;
    uint64_t v;
    bool ok = json_number_whole(any_slice(), &negative, &v);
    REACH(ok && negative && v > 0);
}

/* ---- Whole values ---- */

void stub_skip_scalar(struct json_lex *l, struct buf *scratch)
{
    stub_json_skip(l, scratch);
}

void prove_scalar(void)
{
    STUBS(json_peek, json_text, json_take_word, json_number);
    PLANTED("core/text/json_lex.c", "if (json_peek(l) == '\"')", "if (l->all.p[l->at] == '\"')");
    lex = any_lex();
    struct buf scratch = any_buf();
    skip_scalar(&lex, &scratch);
    CHECK(has_advanced(&start, &lex) && is_buf(&scratch));
    REACH(lex.failed == RC_OK);
}

void prove_skip(void)
{
    STUBS(json_peek, json_take, json_more, json_name, json_fail, skip_scalar);
    PLANTED("core/text/json_lex.c", "depth == JSON_DEPTH_MAX", "depth > JSON_DEPTH_MAX");
    lex = any_lex();
    struct buf scratch = any_buf();
    json_skip(&lex, &scratch);
    CHECK(has_advanced(&start, &lex) && is_buf(&scratch));
    REACH(lex.failed == RC_OK);
}

/* This function is safe in every state, so it needs no invariant. */
void prove_span(void)
{
    PLANTED("core/text/json_lex.c", "i < piece.n", "i <= piece.n");
    struct json_span span = ANY(struct json_span);
    struct slice piece = any_slice();
    bool complete;
    size_t n = json_span_feed(&span, piece, &complete);
    CHECK(n <= piece.n);
    REACH(complete && n < piece.n);
}
