/* client - the client's side of http.h: requests on a connection that we made.
 *
 * It works like the server's side with exchanged roles. A request's body is pulled from a
 * http_source. The answer comes in pieces, which occupy the stream's window until
 * http_stream_consumed. So on_data, on_end and on_close of struct http_handler_ops are about the
 * answer, and on_request is NULL.
 *
 * HTTP/2 is used if TLS has negotiated it, or with prior knowledge; HTTP/1.1 has one request at a
 * time. */
#ifndef MOAT_NET_HTTP_CLIENT_H
#define MOAT_NET_HTTP_CLIENT_H

#include "net/http/http.h"

struct http_response {
    unsigned status; /* 200 or higher: interim answers are not reported */
    const struct http_header *headers;
    size_t header_count;
};

struct http_client_ops { /* all but on_lost may be NULL */
    /* The server's preface has come: it speaks HTTP/2. (HTTP/1 has none.) */
    void (*on_greeting)(struct http_handler *h);
    /* The answer's head, and its trailers, which come before on_end. Both borrow for the call. */
    void (*on_response)(struct http_handler *h, void *ctx, const struct http_response *r);
    void (*on_trailers)(struct http_handler *h, void *ctx, const struct http_header *t, size_t n);
    /* The connection is gone, and all its streams are closed; text has the reason, for the call.
     * Last call. */
    void (*on_lost)(struct http_handler *h, enum rc why, const char *text);
};

/* Create it when the layers below are ready. version: 1 or 2. Of opt's limits it uses header_list,
 * window and the two for keepalive: while an answer is awaited, a quiet server is pinged after
 * keepalive_ms (0: never). Headers beyond header_list are left out. */
struct layer *http_client_new(const struct http_options *opt, unsigned version, bool https);

/* Does the server accept another request? Not after its GOAWAY; with HTTP/1 not before the last
 * answer is complete. */
bool http_client_accepts_request(const struct layer *l);
/* HTTP/2: how many it takes at once, as it has said last. Further ones wait unsent. */
uint32_t http_client_streams_max(const struct layer *l);
/* Send a request. r is copied, except its version. body (NULL: none) is taken over; a
 * content-length among the headers must be a number, and correct. HTTP/2: at most 32 headers. */
struct http_stream *http_client_request(struct layer *l, const struct http_request *r,
                                        struct http_source *body, void *ctx);

/* In on_close: the name of the code with which the stream was reset (RFC 9113 7: "REFUSED_STREAM"),
 * or NULL. */
const char *http_stream_reset_name(const struct http_stream *s);
/* … and whether the server surely has not processed the request, so that it may be repeated
 * (8.7). In HTTP/1 that is so until its first byte leaves; there it may be asked at any time. */
bool http_stream_is_unprocessed(const struct http_stream *s);

#endif
