/* h2_head - validates the header fields and body length of an HTTP/2 request (RFC 9113 8.1 to 8.3).
 *
 * The functions are called for each field that HPACK has decoded. A request that breaks a rule is
 * malformed, and its stream is reset with PROTOCOL_ERROR. nghttp2's own validation is not used,
 * because it rejects requests that etcd's clients send and Go's servers accept: a whole URL as
 * :authority, and a :path without a leading slash. Here a pseudo header may hold any valid field
 * value, unless the value makes the end or the target of the request ambiguous. */
#ifndef MOAT_NET_HTTP_H2_HEAD_H
#define MOAT_NET_HTTP_H2_HEAD_H

#include "core/base/cc.h"
#include "core/base/slice.h"

/* The kind of a header field. A CONNECT request is valid without :path, but is not served. */
enum h2_field { H2_BAD, H2_METHOD, H2_SCHEME, H2_PATH, H2_AUTHORITY, H2_REGULAR };

/* Validation state for the headers of one request. Initialize it with {0}. */
struct h2_head {
    const char *why; /* why the request is malformed, for the log */
    uint64_t length; /* content-length minus the received body */
    uint8_t pseudo;  /* pseudo headers seen, as bits (1 << enum h2_field) */
    bool regular;    /* a regular header was seen, so no pseudo header may follow */
    bool host;       /* a host header was seen */
    bool https;      /* :scheme is https */
    bool has_length; /* a content-length header was seen */
    bool connect;    /* :method is CONNECT */
};

/* Validate the next header field and return its kind, or H2_BAD if it is malformed. Spaces and tabs
 * are trimmed from *value, except for a pseudo header. */
MUST_USE enum h2_field h2_head_field(struct h2_head *head, struct slice name, struct slice *value);
/* Call after the last header field. Returns false if the request is malformed. */
MUST_USE bool h2_head_complete(struct h2_head *head);

/* Count n more bytes of the body. Returns false if the body is longer than content-length. */
MUST_USE bool h2_head_body(struct h2_head *head, size_t n);
/* Call at the end of the body. Returns false if the body is shorter than content-length. */
MUST_USE bool h2_head_body_complete(struct h2_head *head);

/* Validate a trailer field. Returns false if it is malformed. */
MUST_USE bool h2_head_trailer(struct h2_head *head, struct slice name, struct slice value);
/* Call after the last trailer field. `ended` is true if the frame had END_STREAM set. Returns false
 * if the request is malformed. */
MUST_USE bool h2_head_trailers_complete(struct h2_head *head, bool ended);

/* Return true if a header value has no control characters except tabs (RFC 9110 5.5). */
bool http_value_is_valid(struct slice s);

/* Remove the spaces and tabs around a header value. */
static inline struct slice http_trim(struct slice s)
{
    while (s.n && (s.p[0] == ' ' || s.p[0] == '\t'))
        s = slice_skip(s, 1);
    while (s.n && (s.p[s.n - 1] == ' ' || s.p[s.n - 1] == '\t'))
        s.n--;
    return s;
}

#endif
