/* gateway - the JSON gateway: POST /v3/kv/range with a JSON body is the call KV/Range.
 *
 * It behaves like etcd's grpc-gateway. The request body is one JSON object, or several in sequence
 * if the method accepts a stream. The response is one JSON object, or for a stream one line
 * {"result":...} per message. Each line is a separate HTTP/1 chunk, because clients parse chunk by
 * chunk. The caller is identified by its token.
 *
 * On a WebSocket (GET with Upgrade), each of these objects and lines is one message. The token is
 * then passed in the subprotocol as `Bearer, TOKEN`, because browsers cannot set headers there.
 *
 * gateway.c handles requests and gateway_out.c responses. Private to this folder. */
#ifndef MOAT_ETCD_RPC_GATEWAY_H
#define MOAT_ETCD_RPC_GATEWAY_H

#include "core/base/list.h"
#include "core/text/json_lex.h"
#include "etcd/rpc/inner.h"
#include "wire/json_encode.h"

/* A message in JSON may be this many times larger than the message size limit, to allow for base64
 * and field names. */
#define GATEWAY_TEXT_FACTOR 2u

struct gateway {
    struct exchange exchange;
    struct rpc_server *server;
    const struct http_request *request; /* NULL once the stream is closed */
    const struct rpc_method *method;    /* NULL if no method has this path */
    /* The service side of the call; NULL before the first message and after it is closed. */
    void *call;
    struct timer deadline;
    /* Request state. */
    uint64_t timeout_ns; /* UINT64_MAX means no timeout */
    struct json_span span;
    struct buf text; /* the JSON value that is being received */
    size_t text_charged;
    /* Bytes of the body for which the flow-control window has not been reopened. */
    size_t unconsumed;
    /* Bytes of the messages that the method has not consumed, plus RPC_MESSAGE_COST for each. */
    size_t unread;
    /* Set while a large request body waits for permission to be sent (admission.h) or is
     * unanswered. */
    struct admission_item *large;
    bool socket;   /* the connection is a WebSocket */
    bool begun;    /* the call was opened */
    bool ignoring; /* further input is dropped */
    /* Response state. */
    struct http_source source;
    struct list pieces;
    struct json_encoder encoder; /* encodes a message that arrives in parts */
    struct credit credit;
    enum response_state response;
    bool answered; /* the service has ended the call */
    bool ended;    /* nothing is sent after the queued response data */
    bool resets;   /* report an error by resetting the stream */
    bool torn;     /* after the queued response data, abort the body instead of ending it */
};

/* ---- gateway.c ---- */

/* Return true if the request's path belongs to the JSON gateway. */
bool gateway_owns(const struct rpc_server *s, const struct http_request *request);
/* Start a JSON call. Returns NULL if the request was answered immediately. request must stay valid
 * until the exchange is closed. */
struct exchange *gateway_begin(struct rpc_server *s, struct http_stream *stream,
                               const struct http_request *request);
/* Cancel the request's deadline and stop counting the request towards the memory limit for large
 * requests (admission.h), because the response has started. */
void gateway_request_over(struct gateway *g);
/* Close the service side of the call with this status. */
void gateway_close_call(struct gateway *g, enum grpc_code code);
/* Reopen the stream's flow-control window, unless messages are waiting. A client therefore cannot
 * fill the server's memory by sending to a method that does not read. */
void gateway_reopen_window(struct gateway *g);
void gateway_proceed(void *transport); /* implements rpc_transport_ops.proceed */

/* ---- gateway_out.c ---- */

/* The response functions of the JSON gateway. Their `transport` argument is the struct gateway. */
extern const struct rpc_transport_ops gateway_transport;

void gateway_out_init(struct gateway *g);
void gateway_out_drop(struct gateway *g); /* discard the queued response data */
/* Reject a malformed request. The HTTP status is derived from the gRPC code. */
void gateway_refuse(struct gateway *g, enum grpc_code code, const char *text);
/* Reject a malformed request for which no struct gateway exists yet. */
void gateway_refuse_request(const struct rpc_server *s, struct http_stream *stream,
                            const struct http_request *request, enum grpc_code code,
                            const char *text);

#endif
