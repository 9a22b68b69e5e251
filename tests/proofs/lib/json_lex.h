/* json_lex - the contracts of the functions of core/text/json_lex.h, as stubs.
 *
 * The stubs do not write the message, so that no INDUCTION has to list it. parsers/json_lex.c
 * proves that the real functions do what the stubs assume. */
#ifndef PROOFS_LIB_JSON_LEX_H
#define PROOFS_LIB_JSON_LEX_H

#include "lib/text.h"
/* The models must come first. */
#include "core/text/json_lex.h"

/* ---- The scanner's state ---- */

/* The invariant. A scanner in which only `all` is set satisfies it. */
static bool is_lex(const struct json_lex *l)
{
    return is_slice(l->all) && l->at <= l->all.n && l->failed_at <= l->all.n;
}

/* No function changes the text, moves backwards, or forgets a failure. */
static bool has_advanced(const struct json_lex *old, const struct json_lex *l)
{
    return l->all.p == old->all.p && l->all.n == old->all.n && old->at <= l->at &&
           l->at <= l->all.n && l->failed_at <= l->all.n &&
           (old->failed == RC_OK || l->failed != RC_OK);
}

static struct json_lex start; /* the scanner's state when the proof begins */

static struct json_lex any_lex(void)
{
    HAVOC(start);
    start.all = any_slice();
    ASSUME(start.at <= start.all.n && start.failed_at <= start.all.n);
    return start;
}

/* For an INDUCTION whose invariant includes has_advanced. */
static void havoc_cursor(struct json_lex *l)
{
    HAVOC(l->at);
    HAVOC(l->failed);
    HAVOC(l->failed_at);
}

/* The comparisons with `start` save the solver from deriving them over a chain of calls. */
static void advance(struct json_lex *l)
{
    CHECK(is_lex(l) && start.at <= l->at);
    const struct json_lex old = *l;
    havoc_cursor(l);
    ASSUME(has_advanced(&old, l) && start.at <= l->at);
}

/* ---- Strings ---- */

/* A write to the buffer may free its memory, and with it the previous string. */
static void rewrite_buf(struct buf *b)
{
    buf_fini(b);
    *b = any_buf();
}

static struct slice any_json_text(const struct buf *scratch)
{
    return any_bool() ? buf_slice(scratch) : any_slice();
}

static bool is_json_text(struct slice s, const struct buf *scratch)
{
    return is_slice(s) && is_buf(scratch) &&
           (s.n == 0 || __CPROVER_same_object(s.p, start.all.p) ||
            (s.p == scratch->p && s.n == scratch->n));
}

/* ---- Errors ---- */

void stub_json_position(struct slice all, size_t pos, size_t *line, size_t *column)
{
    CHECK(is_slice(all));
    HAVOC(*line);
    HAVOC(*column);
}

void stub_json_fail_end(struct json_lex *l)
{
    CHECK(is_lex(l));
    l->failed = any_failure();
    l->failed_at = any_up_to(l->all.n);
}

void stub_json_fail_unexpected(struct json_lex *l, size_t pos)
{
    stub_json_fail_end(l);
}

void stub_json_fail(struct json_lex *l, enum rc rc, size_t pos, const char *fmt, ...)
{
    CHECK(rc != RC_OK && pos <= l->all.n);
    CHECK_FORMAT(fmt);
    stub_json_fail_end(l);
}

void stub_json_fail_syntax(struct json_lex *l, size_t pos, const char *fmt, ...)
{
    CHECK(pos <= l->all.n);
    CHECK_FORMAT(fmt);
    stub_json_fail_end(l);
}

/* ---- Tokens ---- */

uint8_t stub_json_peek(struct json_lex *l)
{
    advance(l);
    return l->at < l->all.n ? ANY(uint8_t) : 0;
}

bool stub_json_take(struct json_lex *l, uint8_t c)
{
    size_t before = l->at;
    advance(l);
    return l->at > before && any_bool();
}

bool stub_json_take_word(struct json_lex *l, const char *word)
{
    CHECK(is_string(word));
    advance(l);
    return any_bool();
}

bool stub_json_more(struct json_lex *l, uint8_t end, bool *first)
{
    advance(l);
    *first = any_bool();
    return l->failed == RC_OK && any_bool();
}

void stub_json_skip(struct json_lex *l, struct buf *scratch)
{
    advance(l);
    rewrite_buf(scratch);
}

struct slice stub_json_text(struct json_lex *l, struct buf *scratch)
{
    stub_json_skip(l, scratch);
    return any_json_text(scratch);
}

struct slice stub_json_name(struct json_lex *l, struct buf *scratch)
{
    return stub_json_text(l, scratch);
}

/* ---- What json_peek and json_take also guarantee, for a proof that needs them to agree ---- */

static uint8_t next_byte(const struct json_lex *l)
{
    return l->at < l->all.n ? l->all.p[l->at] : 0;
}

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/* This holds after json_peek returns c. */
static bool has_peeked(const struct json_lex *l, uint8_t c)
{
    return l->failed != RC_OK || (c == next_byte(l) && !is_space(c));
}

/* This holds before json_take succeeds. */
static bool may_take(const struct json_lex *l, uint8_t c)
{
    uint8_t next = next_byte(l);
    return c == 0 || (l->failed == RC_OK && (next == c || is_space(next)));
}

/* ---- Numbers ---- */

struct slice stub_json_number(struct json_lex *l)
{
    advance(l);
    return any_slice();
}

size_t stub_json_number_len(struct slice s)
{
    CHECK(is_slice(s));
    return any_up_to(s.n);
}

bool stub_json_number_whole(struct slice number, bool *negative, uint64_t *out)
{
    CHECK(is_slice(number));
    *negative = any_bool();
    HAVOC(*out);
    return any_bool();
}

#endif
