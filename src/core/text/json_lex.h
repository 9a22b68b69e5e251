/* json_lex - a strict JSON tokenizer (RFC 8259) that reports the position of each error.
 *
 * The cursor remembers its first failure, so the caller can keep reading and check `failed` later.
 * The error messages are those of Go's protojson, which etcd's clients see. Input that a message
 * quotes is truncated. */
#ifndef MOAT_CORE_TEXT_JSON_LEX_H
#define MOAT_CORE_TEXT_JSON_LEX_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define JSON_DEPTH_MAX 1000 /* maximum nesting of a value that is skipped */
#define JSON_WHY_MAX   256  /* buffer size for an error message */
#define JSON_QUOTE_MAX 64   /* maximum bytes of input quoted in an error message */

#define JSON_MARK "\xef\xbb\xbf" /* the UTF-8 byte-order mark, which Windows editors add */

struct json_lex {
    struct slice all;
    size_t at;
    enum rc failed; /* RC_OK until the first failure */
    size_t failed_at;
    char why[JSON_WHY_MAX];
};

/* Convert the byte offset pos to a line and a column, both from 1. Columns count characters. */
void json_position(struct slice all, size_t pos, size_t *line, size_t *column);

/* Record a failure (RC_MALFORMED or RC_LIMIT), unless one is already recorded. The message is
 * prefixed with the position pos. */
void json_fail(struct json_lex *l, enum rc rc, size_t pos, const char *fmt, ...) PRINTF(4, 5);
/* Like json_fail, for a syntax error. The code is RC_MALFORMED. */
void json_fail_syntax(struct json_lex *l, size_t pos, const char *fmt, ...) PRINTF(3, 4);
/* Record that the text ended unexpectedly. */
void json_fail_end(struct json_lex *l);
/* Record that the token at pos is unexpected or invalid. */
void json_fail_unexpected(struct json_lex *l, size_t pos);

/* Return the next byte after any white space. Returns 0 at the end of the text or after a
 * failure. */
uint8_t json_peek(struct json_lex *l);
/* Consume c if it comes next. */
bool json_take(struct json_lex *l, uint8_t c);
/* Consume c, and fail if something else comes next. */
void json_expect(struct json_lex *l, uint8_t c);
/* Consume `word` (null, true or false) if it comes next. */
bool json_take_word(struct json_lex *l, const char *word);
/* Read a string, which must come next. The result is valid UTF-8. It points into the text, or into
 * scratch if the string has escapes. */
struct slice json_text(struct json_lex *l, struct buf *scratch);
/* Read a number, which must come next, and return its text. */
struct slice json_number(struct json_lex *l);
/* Skip the next value, of any type. */
void json_skip(struct json_lex *l, struct buf *scratch);
/* Read the name of an object member and the colon after it. */
struct slice json_name(struct json_lex *l, struct buf *scratch);

/* Return true if the current object or array has another member, and consume the comma or the
 * closing character `end`. Set *first to true before the first call. */
bool json_more(struct json_lex *l, uint8_t end, bool *first);
/* Like json_more, but the first call also consumes the opening bracket, and null counts as an empty
 * object or array, as in Go. brackets is "{}" or "[]". */
bool json_each(struct json_lex *l, const char *brackets, bool *first);

/* Convert a number that is an integer with an absolute value below 2^64; otherwise return false. As
 * in protobuf's JSON mapping, 1.0 and 1e2 count as integers. */
MUST_USE bool json_number_whole(struct slice number, bool *negative, uint64_t *out);
/* Return the length of the JSON number at the start of s, or 0 if there is none. */
size_t json_number_len(struct slice s);

/* State for finding the end of the first JSON object in a text that arrives in pieces. The text is
 * not validated. If the text does not begin with an object, it counts as complete immediately.
 * Initialize with {0}. */
struct json_span {
    uint32_t depth;
    uint8_t mark_n; /* bytes of a byte-order mark seen so far */
    bool begun;
    bool in_string;
    bool escaped;
};
/* Consume bytes up to the end of the value. Returns the number consumed, and sets *complete if the
 * value has ended. */
size_t json_span_feed(struct json_span *s, struct slice piece, bool *complete);

#endif
