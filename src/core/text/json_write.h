/* json_write - appends JSON text (RFC 8259) to a buffer, inserting commas and escaping strings.
 *
 * Members are passed as alternating names and values. Values use the same macros as log events
 * (STR, BYTES, U64, I64, HEX64 and BOOL in core/base/log.h). HEX64 is written as a string.
 *
 *     struct json_writer w = json_begin(out, JSON_GO);
 *     JSON_PUT(&w, "name", STR(name), "ttl", I64(ttl));
 *     json_put_strings(&w, "urls", urls, urls_n);
 *     json_finish(&w);
 *
 * Names are not escaped, so they must not come from input. A name of NULL means an array element or
 * the top-level value. */
#ifndef MOAT_CORE_TEXT_JSON_WRITE_H
#define MOAT_CORE_TEXT_JSON_WRITE_H

#include "core/base/buf.h"
#include "core/base/log.h"

/* buffer length in bytes at which the JSON_LOG dialect truncates strings */
#define JSON_LOG_LINE_MAX (16u << 10)

/* Variants of JSON output, which differ only in how they escape strings. */
enum json_dialect {
    /* As Go's protojson. A byte that is not UTF-8 becomes the character U+FFFD. */
    JSON_PROTO,
    /* As Go's encoding/json: also escapes <, >, &, U+2028 and U+2029. A byte that is not UTF-8
     * becomes the escape \ufffd. */
    JSON_GO,
    /* As JSON_GO, but backspace and form feed are \u0008 and \u000c, as in etcd 3.4's v2 API. */
    JSON_V2,
    /* For log lines. Bytes that are not UTF-8 are kept, DEL is escaped, and newline is the only
     * control character with a short escape. A string is truncated when the buffer holds
     * JSON_LOG_LINE_MAX bytes. */
    JSON_LOG,
};

/* The state of a JSON writer. Initialize it as {out, dialect} to write a top-level value. */
struct json_writer {
    struct buf *out;
    enum json_dialect dialect;
    bool indent;    /* one value per line, indented by two spaces, as Go's MarshalIndent */
    bool comma;     /* the open object or array already has a value */
    unsigned depth; /* number of open objects and arrays, at most 64 */
    /* one bit per open object or array, set for an array; bit 0 is the innermost */
    uint64_t arrays;
};

/* ---- Single values, without a writer ---- */

/* appends a JSON string, including the quotation marks */
void json_quote(struct buf *out, enum json_dialect dialect, struct slice s);
void json_unsigned(struct buf *out, uint64_t v);
void json_signed(struct buf *out, int64_t v);
/* appends a base64 JSON string, including the quotation marks */
void json_base64(struct buf *out, struct slice bytes);

/* ---- Objects and arrays ---- */

/* begins a top-level object */
struct json_writer json_begin(struct buf *out, enum json_dialect dialect);
void json_begin_object(struct json_writer *w, const char *name);
void json_begin_array(struct json_writer *w, const char *name);
void json_end(struct json_writer *w); /* end the innermost open object or array */
/* like json_end, but write null for an empty object or array */
void json_end_or_null(struct json_writer *w);
void json_finish(struct json_writer *w);      /* end all open objects and arrays */
void json_finish_line(struct json_writer *w); /* like json_finish, and append a newline */

/* ---- Members and elements ---- */

/* Begin an object member or array element: append the comma, if needed, and the name. The caller
 * must then append one JSON value to the returned buffer. */
struct buf *json_next(struct json_writer *w, const char *name);
void json_put_value(struct json_writer *w, const char *name, struct log_value value);
void json_put_strings(struct json_writer *w, const char *name, const struct slice *v, size_t n);

/* Append members to the open object. */
#define JSON_PUT(w, ...) json_put_pairs(w, JSON_PAIRS(__VA_ARGS__))
/* Append a member whose value is formatted as by printf. The text is not escaped, and must be one
 * JSON value. */
#define JSON_PUT_RAW(w, name, ...) buf_printf(json_next(w, name), __VA_ARGS__)
/* Append a complete object with these members. */
#define JSON_PUT_OBJECT(w, name, ...) json_put_object_pairs(w, name, JSON_PAIRS(__VA_ARGS__))
/* Append a complete top-level object with these members. */
#define JSON_WRITE(out, dialect, ...)                                                              \
    JSON_PUT_OBJECT(&((struct json_writer){out, dialect}), NULL, __VA_ARGS__)

#define JSON_PAIRS(...) ((const struct log_pair[]){__VA_ARGS__, {NULL, {0}}})
void json_put_pairs(struct json_writer *w, const struct log_pair *pairs);
void json_put_object_pairs(struct json_writer *w, const char *name, const struct log_pair *pairs);

#endif
