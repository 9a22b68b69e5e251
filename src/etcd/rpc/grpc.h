/* grpc - the transport side of a gRPC call over HTTP/2 (gRPC's "HTTP2" protocol document).
 *
 * request.c turns the request's headers and bytes into messages, and grpc.c sends the responses.
 * Private to this folder. */
#ifndef MOAT_ETCD_RPC_GRPC_H
#define MOAT_ETCD_RPC_GRPC_H

#include "etcd/rpc/credit.h"
#include "etcd/rpc/inner.h"
#include "etcd/rpc/outbox.h"
#include "etcd/rpc/transport.h"

struct grpc {
    struct exchange exchange;
    struct rpc_server *server;
    const struct rpc_method *method;
    void *call; /* the service side of the call; NULL unless it is open */
    struct timer deadline;
    uint64_t margin_ns; /* the `deadline` timer fires this long before the call's deadline */
    /* Request state. */
    struct buf message; /* the part of the current message that has arrived */
    struct buf waiting; /* bytes that have arrived and are not parsed yet */
    /* Bytes of the messages that the method has not consumed, plus RPC_MESSAGE_COST for each. */
    size_t unread;
    size_t charged; /* bytes counted against the memory budget */
    struct admission_item *large;
    uint8_t head[RPC_FRAME_LEN];
    uint8_t head_n;
    bool head_done;
    bool gzip;   /* messages may be compressed */
    bool handed; /* at least one message has been passed to the service */
    bool taking; /* the request parser, take(), is running further up the call stack */
    enum rpc_input input;
    /* Response state. */
    struct outbox box;
    struct credit credit;
    enum response_state response;
    bool answered; /* the response is complete */
};

/* Close the service side of the call with this status. */
void grpc_close_call(struct grpc *g, enum grpc_code code);
/* Cancel the request's deadline and stop counting the request towards the memory limit for large
 * requests (admission.h), because the response has started. */
void grpc_request_over(struct grpc *g);
/* End the call with an error that the transport has detected, such as a malformed message or an
 * expired deadline. */
void grpc_reject(struct grpc *g, enum grpc_code code, const char *text);
/* Resume parsing the request, because the method can accept more messages. */
void grpc_resume_input(struct grpc *g);

void grpc_proceed(void *transport); /* implements rpc_transport_ops.proceed */

/* The response functions of gRPC. Their `transport` argument is the struct grpc. */
extern const struct rpc_transport_ops grpc_transport;

/* Send an error as a headers-only response, for a stream on which nothing has been sent yet. */
void grpc_refuse(struct http_stream *stream, unsigned http_status, enum grpc_code code,
                 const char *text, const char *explain);

#endif
