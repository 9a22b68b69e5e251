/* inner - declarations that the files of etcd/rpc share. Private to this folder. */
#ifndef MOAT_ETCD_RPC_INNER_H
#define MOAT_ETCD_RPC_INNER_H

#include "etcd/rpc/admission.h"
#include "etcd/rpc/client_versions.h"
#include "etcd/rpc/counts.h"
#include "etcd/rpc/credit.h"
#include "etcd/rpc/transport.h"

#define RPC_MESSAGE_MAX_DEFAULT (2u << 20)

struct grpc;

/* How much of a response a transport has sent. */
enum response_state {
    RESPONSE_NOT_STARTED, /* the headers have not been sent */
    RESPONSE_STARTED,     /* the headers have been sent, and no message is incomplete */
    RESPONSE_MID_MESSAGE  /* a message has been sent in part; an error now resets the stream */
};

/* The handler of one request on an HTTP stream: a gRPC call, a JSON call or a plain route. */
struct exchange {
    const struct exchange_ops *ops;
    struct http_stream *stream;
};

struct exchange_ops {
    void (*data)(struct exchange *x,
                 /* Receives body data, which must be acknowledged with http_stream_consumed. */
                 struct slice piece);
    void (*end)(struct exchange *x);
    void (*close)(struct exchange *x); /* frees the exchange */
};

struct rpc_server {
    struct protocols_handler {
        struct http_handler handler;
        struct rpc_server *server;
    } handlers[RPC_PROTOCOLS_COUNT];
    struct rpc_options opt;
    /* open calls of methods with rpc_stream_ops, which may run for a long time */
    struct list streams;
    struct list deferred; /* messages that rpc_options.defers has postponed */
    struct credits credits;
    struct admission admission;
    struct counts *counts;
    struct client_versions clients;
    struct gateway_paths {
        struct gateway_path {
            const char *path; /* such as "kv/range" */
            const struct rpc_method *method;
        } * v; /* sorted by path */
        size_t n;
    } json_paths;
    size_t open;
    size_t sources; /* number of large responses that are being sent */
};

static inline bool call_takes_one(const struct rpc_call *call)
{
    return call->method->serve != NULL;
}

/* ---- call.c ---- */

/* Send the error, and end the call as if its client had disconnected. */
void call_reject(struct rpc_call *call, enum grpc_code code, const char *text, const char *explain);
/* Deliver the first message of the inbox, without asking the gate. */
void call_deliver_held(struct rpc_call *call);

/* ---- gate.c ---- */

/* Update *call->gated.account with the call's current memory use. The pointer must not be NULL. */
void gate_account(const struct rpc_call *call);
/* Return true if the gate wants to know about large messages before they arrive. */
bool gate_wants_sizes(const struct rpc_server *s);
/* Announce a large message of an open call. Returns true if the transport may proceed now. If not,
 * the gate has ended the call, or rpc_transport_ops.proceed is called later. */
bool gate_announce(const struct rpc_server *s, void *call, size_t bytes);
/* Return the number that identifies the call's client in the fair queues (see rpc_call_origin).
 * call may be NULL. */
uint64_t gate_origin(const struct rpc_server *s, const void *call, struct http_stream *stream);

/* ---- request.c: gRPC ---- */

/* Validate the headers of a gRPC request and open the call. Returns NULL if the request was
 * answered immediately. */
struct exchange *request_begin(struct rpc_server *s, struct http_stream *stream,
                               const struct http_request *request);

/* ---- gateway.c ---- */

/* Build the table of the methods' JSON paths, which gateway_begin searches. */
void gateway_paths_init(struct gateway_paths *paths, const struct rpc_method *methods, size_t n);

/* ---- route.c: plain HTTP ---- */

/* Answer a request that never reaches a route: one with a disallowed Host, an OPTIONS request, or
 * one whose path must be redirected to its clean form. Returns true if the request was answered. */
bool route_refuse(const struct rpc_server *s, struct http_stream *stream,
                  const struct http_request *request);
/* Append the path with its percent escapes decoded (RFC 3986 2.1), and its query unchanged. Returns
 * false if an escape is malformed. */
MUST_USE bool route_unescape(struct slice path, struct buf *out);
/* Return the path without its query. *query receives the text after the '?'; its p is NULL if there
 * is no '?'. */
struct slice route_split(struct slice target, struct slice *query);
void route_bad_path(struct rpc_server *s, struct http_stream *stream,
                    const struct http_request *request);
void route_not_found(struct rpc_server *s, struct http_stream *stream,
                     const struct http_request *request);
/* Reject a WebSocket handshake with status 400 or 405. */
void route_refuse_handshake(const struct rpc_server *s, struct http_stream *stream,
                            const struct http_request *request, unsigned status);
/* Return the route for a path (without its query), or NULL if there is none. */
const struct rpc_route *route_find(const struct rpc_server *s, struct slice path);
/* Send a complete response, taking ownership of its body. */
void route_respond(const struct rpc_server *s, struct http_stream *stream,
                   const struct http_request *request, struct rpc_http_reply *reply);
/* Send only the headers of a response whose body will come from an http_source. */
void route_head(const struct rpc_server *s, struct http_stream *stream,
                const struct http_request *request, const struct rpc_http_reply *reply);

/* ---- plain.c: a request to a route ---- */

/* Start a request to a plain HTTP route. Returns NULL if the request was answered immediately. The
 * request's path is still percent-encoded, and its escapes must be well formed. `request` must stay
 * valid until the exchange is closed. */
struct exchange *plain_begin(struct rpc_server *s, struct http_stream *stream,
                             const struct http_request *request);

/* ---- metadata.c ---- */

/* Parse a grpc-timeout value, such as "10S", into nanoseconds. Returns RC_MALFORMED if it is
 * invalid. */
MUST_USE enum rc metadata_timeout(struct slice value, uint64_t *out_ns);
/* Append text, percent-encoded for the grpc-message header. */
void metadata_encode_text(const char *text, struct buf *out);
/* Return true if the content type is "application/grpc", optionally followed by '+' or ';' and a
 * suffix. */
bool metadata_is_grpc(struct slice content_type);
/* Copy the token, the certificate's name and the peer's address into a new call. */
void metadata_keep_names(struct rpc_call *call, const struct rpc_opening *o);

#endif
