/* client - the client side of http.h: sends HTTP requests on an outgoing connection.
 *
 * The interface is the server's with the roles exchanged. The request body is pulled from a
 * http_source. The response body arrives in pieces, which count against the stream's receive window
 * until http_stream_consumed. The callbacks on_data, on_end and on_close of struct http_handler_ops
 * therefore refer to the response, and on_request is NULL.
 *
 * HTTP/2 is used if TLS has negotiated it, or with prior knowledge. HTTP/1.1 allows one request at
 * a time. */
#ifndef MOAT_NET_HTTP_CLIENT_H
#define MOAT_NET_HTTP_CLIENT_H

#include "net/http/http.h"

struct http_response {
    unsigned status; /* 200 or higher; interim (1xx) responses are not reported */
    const struct http_header *headers;
    size_t header_count;
};

struct http_client_ops { /* every callback except on_lost may be NULL */
    /* Called when the server's HTTP/2 preface has arrived. Never called for HTTP/1. */
    void (*on_greeting)(struct http_handler *h);
    /* Called with the response headers, and with the trailers, which arrive before on_end. The
     * arguments are valid only during the call. */
    void (*on_response)(struct http_handler *h, void *ctx, const struct http_response *r);
    void (*on_trailers)(struct http_handler *h, void *ctx, const struct http_header *t, size_t n);
    /* The last callback: the connection is lost and all its streams are closed. text gives the
     * reason and is valid only during the call. */
    void (*on_lost)(struct http_handler *h, enum rc why, const char *text);
};

/* Create the client's HTTP protocol layer, after the connection below it (socket or TLS) is ready.
 * version is 1 or 2. Only the limits header_list, window, keepalive_ms and keepalive_timeout_ms
 * apply. While a response is outstanding, a silent server is pinged after keepalive_ms; 0 disables
 * pings. Response headers beyond the size header_list are dropped. */
struct layer *http_client_new(const struct http_options *opt, unsigned version, bool https);

/* Return true if another request can be sent. That is not the case after the server's GOAWAY, or in
 * HTTP/1 until the previous response is complete. */
bool http_client_accepts_request(const struct layer *l);
/* Return the HTTP/2 server's current limit on concurrent streams. Further requests are queued. */
uint32_t http_client_streams_max(const struct layer *l);
/* Send a request. r is copied, and its version is ignored. The stream takes ownership of body,
 * which may be NULL. A content-length header, if present, must be correct. HTTP/2 allows at most 32
 * headers. */
struct http_stream *http_client_request(struct layer *l, const struct http_request *r,
                                        struct http_source *body, void *ctx);

/* Return the name of the error code with which the stream was reset, such as "REFUSED_STREAM" (RFC
 * 9113 7), or NULL. Call it from on_close. */
const char *http_stream_reset_name(const struct http_stream *s);
/* Return true if the server has certainly not processed the request, so that it is safe to retry
 * (RFC 9113 8.7). For HTTP/2, call it from on_close. For HTTP/1 it may be called at any time, and
 * is true until the first byte of the request is sent. */
bool http_stream_is_unprocessed(const struct http_stream *s);

#endif
