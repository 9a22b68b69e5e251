/* fixed_page - an HTTP handler whose response depends only on the request path. It responds as soon
 * as the request headers arrive, and discards any request body. */
#ifndef MOAT_NET_HTTP_FIXED_PAGE_H
#define MOAT_NET_HTTP_FIXED_PAGE_H

#include "net/http/http.h"

/* Appends the response body for path, which includes the query, and returns the HTTP status. */
typedef unsigned fixed_page_fn(void *arg, struct slice path, struct buf *body);

struct fixed_page {
    struct http_handler handler;
    const char *content_type;
    fixed_page_fn *write;
    void *arg;
};

/* For any handler that responds in on_request and returns the stream: these ignore the rest. */
void fixed_page_on_data(struct http_handler *h, void *stream, struct slice piece);
void fixed_page_on_end(struct http_handler *h, void *stream);
void fixed_page_on_close(struct http_handler *h, void *stream, enum rc why);

/* The page must not move while a connection uses page->handler. */
void fixed_page_init(struct fixed_page *page, const char *content_type, fixed_page_fn *write,
                     void *arg);

#endif
