/* inner - what the files of this folder share; not for others. */
#ifndef MOAT_ETCD_RPC_INNER_H
#define MOAT_ETCD_RPC_INNER_H

#include "etcd/rpc/admission.h"
#include "etcd/rpc/client_versions.h"
#include "etcd/rpc/counts.h"
#include "etcd/rpc/credit.h"
#include "etcd/rpc/transport.h"

#define RPC_MESSAGE_MAX_DEFAULT (2u << 20)
#define RPC_FREE_CALLS_MAX      1024u /* kept for use again */

struct grpc;

/* How much of a response a transport has sent. */
enum response_state {
    RESPONSE_NOT_STARTED, /* the headers have not been sent */
    RESPONSE_STARTED,     /* the headers have been sent, and no message is incomplete */
    RESPONSE_MID_MESSAGE  /* a message has been sent in part; an error now resets the stream */
};

/* One request on an HTTP stream, as its owner sees it: gRPC, gateway or a plain route. */
struct exchange {
    const struct exchange_ops *ops;
    struct http_stream *stream;
};

struct exchange_ops {
    void (*data)(struct exchange *x,
                 struct slice piece); /* must be given back by http_stream_consumed */
    void (*end)(struct exchange *x);
    void (*close)(struct exchange *x); /* frees it */
};

struct rpc_server {
    struct protocols_handler {
        struct http_handler handler;
        struct rpc_server *server;
    } handlers[RPC_PROTOCOLS_COUNT];
    struct rpc_options opt;
    struct rpc_call *free_calls;
    size_t free_count;
    struct list streams;  /* calls of methods that have stream ops: they may last long */
    struct list deferred; /* messages that wait (rpc_options.defers) */
    struct grpc *free_grpc;
    size_t free_grpc_n;
    struct credits credits;
    struct admission admission;
    struct counts *counts;
    struct client_versions clients;
    struct gateway_paths {
        struct gateway_path {
            const char *path; /* "kv/range" */
            const struct rpc_method *method;
        } * v; /* sorted */
        size_t n;
    } json_paths;
    size_t open;
    size_t sources; /* calls whose large answers are on their way */
};

static inline bool call_takes_one(const struct rpc_call *call)
{
    return call->method->serve != NULL;
}

/* ---- request.c: gRPC ---- */

/* Write the error text for a path without a method, with a terminating zero. */
void request_describe_unknown(const struct rpc_server *s, struct slice path, struct buf *text);
/* Check the request's headers and open the call. NULL: the stream was answered. */
struct exchange *request_begin(struct rpc_server *s, struct http_stream *stream,
                               const struct http_request *request);

/* ---- gateway.c ---- */

/* All JSON paths of the methods, for gateway_begin to search. */
void gateway_paths_init(struct gateway_paths *paths, const struct rpc_method *methods, size_t n);

/* ---- route.c: plain HTTP ---- */

/* Answer what no route decides: a foreign Host, OPTIONS, a path that needs cleaning. */
bool route_refuse(const struct rpc_server *s, struct http_stream *stream,
                  const struct http_request *request);
/* The path with its escapes resolved (RFC 3986 2.1), and its query as it is. False: malformed. */
MUST_USE bool route_unescape(struct slice path, struct buf *out);
/* The path up to its query; *query is what follows the '?', p NULL without one. */
struct slice route_split(struct slice target, struct slice *query);
void route_bad_path(struct rpc_server *s, struct http_stream *stream,
                    const struct http_request *request);
void route_not_found(struct rpc_server *s, struct http_stream *stream,
                     const struct http_request *request);
/* Refuse a WebSocket handshake with 400 or 405. */
void route_refuse_handshake(const struct rpc_server *s, struct http_stream *stream,
                            const struct http_request *request, unsigned status);
/* The route of a path without its query; NULL: there is none. */
const struct rpc_route *route_find(const struct rpc_server *s, struct slice path);
/* The answer; its body is taken over. */
void route_respond(const struct rpc_server *s, struct http_stream *stream,
                   const struct http_request *request, struct rpc_http_reply *reply);
/* Its headers alone: a source follows. */
void route_head(const struct rpc_server *s, struct http_stream *stream,
                const struct http_request *request, const struct rpc_http_reply *reply);

/* ---- plain.c: a request to a route ---- */

/* NULL: it was answered at once. request is as it came, its escapes well formed; it borrows until
 * the end. */
struct exchange *plain_begin(struct rpc_server *s, struct http_stream *stream,
                             const struct http_request *request);

/* ---- metadata.c ---- */

/* A grpc-timeout value ("10S") in nanoseconds. RC_MALFORMED. */
MUST_USE enum rc metadata_timeout(struct slice value, uint64_t *out_ns);
/* Percent-encode for grpc-message. */
void metadata_encode_text(const char *text, struct buf *out);
/* Is this content type gRPC's? "application/grpc", or that with a suffix behind + or ;. */
bool metadata_is_grpc(struct slice content_type);

#endif
