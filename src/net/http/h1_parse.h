/* h1_parse - parses HTTP/1 message heads and chunked bodies (RFC 9112).
 *
 * The functions do not depend on a connection. They reject anything ambiguous, because request
 * smuggling works where two parsers find different message boundaries (RFC 9112 11.2). Lines must
 * end in CRLF, and folded lines and repeated fields are rejected. For requests typed by hand, all
 * lines of the head may end in a bare LF (RFC 9112 2.2), but then no body and no further request
 * may follow. The result does not depend on how the input is split into pieces. */
#ifndef MOAT_NET_HTTP_H1_PARSE_H
#define MOAT_NET_HTTP_H1_PARSE_H

#include "net/http/conn.h"

#define H1_CHUNK_LINE_MAX 256u        /* maximum bytes of a chunk's size and extensions */
#define H1_CHUNK_WASTE    (16u << 10) /* maximum bytes of all chunk extensions in a body */
#define H1_TRAILER_MAX    (4u << 10)  /* maximum bytes of the trailer section */

/* State of the search for the end of a message head. Initialize it with {0}. */
struct h1_scan {
    size_t at;   /* bytes examined so far */
    size_t line; /* offset of the current line */
    bool bare;   /* the first line ended in LF without CR */
};

enum h1_found { H1_FOUND_NOTHING, H1_FOUND_HEAD, H1_FOUND_BAD };

/* Continue the search for the end of the head. If the result is H1_FOUND_HEAD, the head is the
 * first scan->at bytes of in. */
enum h1_found h1_scan_head(struct h1_scan *scan, struct slice in);

/* Return false if no request can begin with this byte, as with the first byte of a TLS hello. */
bool h1_may_begin(uint8_t c);

/* The reason for rejecting a message. Status 0 means that the message is accepted. */
struct h1_refusal {
    unsigned status;
    const char *why;
};

enum h1_framing { H1_NO_BODY, H1_LENGTH, H1_CHUNKED, H1_TO_END /* until close */ };

struct h1_head {
    enum h1_framing framing;
    uint64_t length; /* for H1_LENGTH; greater than 0 */
    unsigned minor;  /* minor HTTP version, 0 or 1 */
    bool bare;       /* lines end in LF without CR, so nothing may follow the head */
    bool keep_alive;
    bool expect_continue;
};

/* Parse a complete request head, including the empty line at its end. Fills s->request, and sets
 * *out only if the request is accepted. */
MUST_USE struct h1_refusal h1_parse_head(struct slice in, struct http_stream *s,
                                         struct h1_head *out);

/* Parse the head of the response on stream s, and set s->status. The framing is H1_TO_END if the
 * body has no length and is not chunked. */
MUST_USE struct h1_refusal h1_parse_response(struct slice in, struct http_stream *s,
                                             struct h1_head *out);

/* Return true if a header with this name lists the token, ignoring case (RFC 9110 5.6.1). */
bool h1_has_token(const struct http_request *r, const char *name, const char *token);

/* States of the decoder for chunked bodies (RFC 9112 7.1). A decoder starts as {0}. */
enum h1_chunk_state {
    H1_CHUNK_SIZE_FIRST,
    H1_CHUNK_SIZE,
    H1_CHUNK_EXTENSION,
    H1_CHUNK_SIZE_LF,
    H1_CHUNK_DATA,
    H1_CHUNK_DATA_CR,
    H1_CHUNK_DATA_LF,
    H1_TRAILER_FIRST,
    H1_TRAILER_NAME,
    H1_TRAILER_VALUE,
    H1_TRAILER_LF,
    H1_CHUNKS_LF,
    H1_CHUNKS_END
};

struct h1_chunks {
    enum h1_chunk_state state;
    uint64_t left; /* bytes left in the current chunk */
    uint32_t line; /* bytes read so far of the chunk size line or of the trailers */
    uint32_t waste;
};

enum h1_step { H1_STEP_MORE, H1_STEP_PIECE, H1_STEP_END, H1_STEP_BAD };

/* Consume input until a piece of the body (at most max bytes), the end, or an error is found. */
enum h1_step h1_chunks_next(struct h1_chunks *c, struct slice *in, size_t max, struct slice *piece);

#endif
