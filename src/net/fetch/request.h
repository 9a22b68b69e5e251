/* request - one request and its answer over HTTP/1.1.
 *
 * Unless the caller asks for it, no connection is used twice. So it is known whether a server may
 * have seen a request: on a kept connection that the server has just closed, nobody can tell.
 *
 * Nothing here blocks, and deadlines are the caller's. Errors are in the words of Go's HTTP client,
 * which etcd's users search for. */
#ifndef MOAT_NET_FETCH_REQUEST_H
#define MOAT_NET_FETCH_REQUEST_H

#include "core/base/buf.h"
#include "core/base/list.h"
#include "net/fetch/endpoint.h"
#include "net/io/loop.h"
#include "net/tls/tls.h"

struct fetch_request_options { /* copied, but for tls */
    const char *method;
    struct slice target;      /* path and query, escaped */
    const char *content_type; /* NULL: there is no body */
    struct slice body;
    struct slice authorization; /* the header's value; empty: none */
    size_t answer_max;          /* bytes of the answer's body that wait here */
    struct tls *tls;            /* for an endpoint that has TLS; it outlives the exchange */
    const char *server_name;    /* what the certificate must be for; NULL: the endpoint's host */
    const struct fetch_endpoint *proxy; /* an HTTP proxy to go through; NULL: none */
    struct slice proxy_authorization;
    /* Connections wait here for the next exchange, which differs only in its request or endpoint.
     * They are never more than were in use at once. NULL: none is kept. */
    struct list *kept;
    /* There is news. Called from a timer, so it may free the exchange. NULL: the owner waits on the
     * loop instead. */
    void (*changed)(void *arg);
    void *arg;
};

/* What is known so far. */
struct fetch_request {
    /* RC_AGAIN: under way; RC_OK: the answer is complete; else why is set. */
    enum rc rc;
    struct err why;
    bool sent;        /* a server may have seen the request */
    bool unreachable; /* it failed since no connection was made */
    unsigned status;  /* 0: the answer's head has not come */
    struct buf head;  /* for fetch_request_header */
    struct buf body;  /* the owner may take bytes out */
};

/* An endpoint without a port has its scheme's. */
struct fetch_request *fetch_request_new(struct io_loop *loop, const struct fetch_endpoint *at,
                                        const struct fetch_request_options *opt);
/* Hangs up, unless the connection is kept. NULL is fine. */
void fetch_request_free(struct fetch_request *request);
void fetch_request_close_idle(struct list *kept); /* after the last exchange is freed */

/* A header of the answer, by its name in lower case; empty: there is none. Borrowed from x. */
struct slice fetch_request_header(const struct fetch_request *request, const char *name);

#endif
