/* inner - declarations shared by proxy.c and request.c. Private to this folder. */
#ifndef MOAT_PROXY_V2_INNER_H
#define MOAT_PROXY_V2_INNER_H

#include "core/env/log_limit.h"
#include "proxy/v2/proxy.h"
#include "proxy/v2/stats.h"

struct proxy {
    struct http_handler handler;
    struct http_handler metrics_handler;
    struct proxy_options opt;
    struct env *env;
    struct director director;
    struct refresh *refresh; /* NULL after proxy_stop */
    struct list requests;
    size_t request_count;
    struct log_window refused;
    char via_text[32];
    struct slice via;
    struct proxy_stats stats;
};

/* One proxied request and its response. */
struct proxy_request;

/* These functions implement the callbacks of an http_handler. The request owns the stream until
 * proxy_request_close. */
struct proxy_request *proxy_request_new(struct proxy *p, struct http_stream *s,
                                        const struct http_request *r);
void proxy_request_data(struct proxy_request *x, struct slice piece);
void proxy_request_end(struct proxy_request *x);
void proxy_request_close(struct proxy_request *x);
void proxy_requests_abort(struct proxy *p);
/* Repeat or fail the requests that wait for this silent endpoint. */
void proxy_requests_leave(struct director *d, const struct fetch_pool *up);

/* An error response in the format of etcd's proxy, {"message":"httpproxy: ..."}. `why` is sent in
 * the moat-explain header. */
struct proxy_error {
    unsigned status;
    const char *message;
    const char *why;
};
void proxy_refuse(struct proxy *p, struct http_stream *s, const struct http_request *r,
                  struct proxy_error e);

#endif
