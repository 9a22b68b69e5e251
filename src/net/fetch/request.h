/* request - sends one HTTP/1.1 request and collects the response in memory.
 *
 * By default, each request uses a new connection, so the caller always knows whether the server may
 * have received the request. That is unknown if the server closes a reused connection.
 *
 * No function blocks, and the caller enforces its own deadlines. Error messages use the wording of
 * Go's HTTP client, because etcd's users search for that wording. */
#ifndef MOAT_NET_FETCH_REQUEST_H
#define MOAT_NET_FETCH_REQUEST_H

#include "core/base/buf.h"
#include "core/base/list.h"
#include "net/fetch/endpoint.h"
#include "net/io/loop.h"
#include "net/tls/tls.h"

struct fetch_request_options { /* the strings and the proxy endpoint are copied */
    const char *method;
    struct slice target;      /* the percent-encoded path and query */
    const char *content_type; /* NULL if the request has no body */
    struct slice body;
    struct slice authorization;         /* the value of the Authorization header, or empty */
    size_t response_max;                /* maximum size of the buffered response body, in bytes */
    struct tls *tls;                    /* required for a TLS endpoint; must outlive the request */
    const char *server_name;            /* name to verify in the certificate; NULL means the host */
    const struct fetch_endpoint *proxy; /* the HTTP proxy to use, or NULL */
    struct slice proxy_authorization;
    /* A list that stores idle connections for later requests, or NULL to close each connection. All
     * requests that share the list must have the same TLS and proxy options. The list never holds
     * more connections than were in use at the same time. */
    struct list *kept;
    /* Called after the request's state has changed. The call comes from a timer, so the callback
     * may free the request. May be NULL if the caller waits on the event loop instead. */
    void (*changed)(void *arg);
    void *arg;
};

/* The current state of a request and its response. */
struct fetch_request {
    /* RC_AGAIN while the request is in progress, RC_OK when the response is complete. For any other
     * value, why has the error message. */
    enum rc rc;
    struct err why;
    bool sent;        /* the server may have received the request */
    bool unreachable; /* the request failed because no connection could be made */
    unsigned status;  /* the HTTP status; 0 until the response headers have arrived */
    struct buf head;  /* the response headers; read them with fetch_request_header */
    struct buf body;  /* the response body so far; the caller may remove bytes from it */
};

/* Start a request. If the endpoint has no port, the port is 80 for http and 443 for https. */
struct fetch_request *fetch_request_new(struct io_loop *loop, const struct fetch_endpoint *at,
                                        const struct fetch_request_options *opt);
/* Free the request, and close its connection unless that can be stored for reuse. Accepts NULL. */
void fetch_request_free(struct fetch_request *request);
void fetch_request_close_idle(struct list *kept); /* call after freeing the last request */

/* Return the response header with the given lower-case name, or an empty slice if there is none.
 * The result is valid until the request is freed. */
struct slice fetch_request_header(const struct fetch_request *request, const char *name);

#endif
