/* gateway - JSON beside gRPC: POST /v3/kv/range with a JSON body is the call KV/Range.
 *
 * As etcd's (grpc-gateway): a body of one or, where the method takes several, more JSON objects,
 * one after the other; an answer in JSON, or several as lines {"result":…}, each in an HTTP/1 chunk
 * of its own, since clients parse chunk by chunk. The token says who the caller is.
 *
 * A WebSocket (GET with Upgrade) has these lines and objects as its messages, and its token in the
 * subprotocol: `Bearer, TOKEN`, as browsers can set no header.
 *
 * gateway.c has the request's side, gateway_out.c the answer's. Private to this folder. */
#ifndef MOAT_ETCD_RPC_GATEWAY_H
#define MOAT_ETCD_RPC_GATEWAY_H

#include "core/base/list.h"
#include "core/text/json_lex.h"
#include "etcd/rpc/inner.h"
#include "wire/json_encode.h"

/* What JSON may need for a message beyond its bytes: base64 and names. */
#define GATEWAY_TEXT_FACTOR 2u

struct gateway {
    struct exchange exchange;
    struct rpc_server *server;
    const struct http_request *request; /* NULL once the stream is closed */
    const struct rpc_method *method;    /* NULL: there is none at this path */
    void *call; /* the service's side; NULL before the first message, and once closed */
    struct timer deadline;
    /* the request */
    uint64_t timeout_ns; /* UINT64_MAX: none */
    struct json_span span;
    struct buf text; /* of the JSON value under way */
    size_t text_charged;
    size_t unconsumed; /* bytes of the body whose window is still closed */
    size_t unread; /* bytes of messages that the method has not consumed, with RPC_MESSAGE_COST for
                      each */
    struct admission_item *large; /* set while a large body is announced or not answered */
    bool socket;                  /* the connection is a WebSocket */
    bool begun;                   /* the call was opened */
    bool ignoring;                /* further input is dropped */
    /* the answer */
    struct http_source source;
    struct list pieces;
    struct json_encoder encoder; /* for a message that comes in parts */
    struct credit credit;
    enum response_state response;
    bool answered; /* the service has ended the call */
    bool ended;    /* nothing follows the waiting pieces, … */
    bool torn;     /* … and the body is cut off behind them */
};

/* ---- gateway.c ---- */

/* Does the gateway answer this path? */
bool gateway_owns(const struct rpc_server *s, const struct http_request *request);
/* NULL: it was answered at once. request borrows until the end. */
struct exchange *gateway_begin(struct rpc_server *s, struct http_stream *stream,
                               const struct http_request *request);
/* The answer has begun: release the request's deadline and its place in admission. */
void gateway_request_over(struct gateway *g);
/* Close the call from this side. */
void gateway_hang_up(struct gateway *g, enum grpc_code code);
/* Open the stream's window again, unless messages wait: a client cannot fill a call that does not
 * read. */
void gateway_give_back(struct gateway *g);

/* ---- gateway_out.c ---- */

extern const struct rpc_transport_ops gateway_transport; /* the transport is the gateway */

void gateway_out_init(struct gateway *g);
void gateway_out_drop(struct gateway *g); /* drops what still waits */
/* Refuse a malformed request; the HTTP status follows from the code. */
void gateway_refuse(struct gateway *g, enum grpc_code code, const char *text);
/* The same before a gateway exists. */
void gateway_refuse_request(const struct rpc_server *s, struct http_stream *stream,
                            const struct http_request *request, enum grpc_code code,
                            const char *text);

#endif
