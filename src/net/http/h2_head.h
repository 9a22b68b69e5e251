/* h2_head - checks the header fields and the body length of an HTTP/2 request. RFC 9113 8.1 to 8.3.
 *
 * Pure functions, called for each field that HPACK has decoded. A request that breaks a rule is
 * malformed: a stream error PROTOCOL_ERROR. nghttp2 could check that, too, but it refuses what
 * etcd's clients send and Go's servers accept: whole URLs as :authority, methods without a slash as
 * :path. So a pseudo header may hold any valid field value, unless that makes it unclear where a
 * request ends or which request it is. */
#ifndef MOAT_NET_HTTP_H2_HEAD_H
#define MOAT_NET_HTTP_H2_HEAD_H

#include "core/base/cc.h"
#include "core/base/slice.h"

/* The kind of a field. CONNECT has no :path; such a request is complete, but not served. */
enum h2_field { H2_BAD, H2_METHOD, H2_SCHEME, H2_PATH, H2_AUTHORITY, H2_REGULAR };

/* The state of a request's head. {0} is the beginning. */
struct h2_head {
    const char *why; /* what is malformed, for the log */
    uint64_t length; /* content-length minus the received body */
    uint8_t pseudo;  /* 1 << enum h2_field of each that came */
    bool regular;    /* pseudo headers are over */
    bool host;       /* there was one */
    bool https;      /* the scheme */
    bool has_length; /* there was a content-length */
    bool connect;    /* the method */
};

/* Judge the next field of the head. *value loses the spaces and tabs around it, unless it is a
 * pseudo header's. H2_BAD: malformed. */
MUST_USE enum h2_field h2_head_field(struct h2_head *head, struct slice name, struct slice *value);
/* The head is complete. False: malformed. */
MUST_USE bool h2_head_complete(struct h2_head *head);

/* n more bytes of the body. False: malformed, longer than content-length said. */
MUST_USE bool h2_head_body(struct h2_head *head, size_t n);
/* The body is complete. False: malformed, shorter. */
MUST_USE bool h2_head_body_complete(struct h2_head *head);

/* Judge a field of the trailers. False: malformed. */
MUST_USE bool h2_head_trailer(struct h2_head *head, struct slice name, struct slice value);
/* The trailers are complete, and their frame was, or was not, the stream's last. */
MUST_USE bool h2_head_trailers_complete(struct h2_head *head, bool ended);

/* RFC 9110 5.5, in either version of HTTP: it has no control byte but the tab. */
bool http_value_is_valid(struct slice s);

#endif
