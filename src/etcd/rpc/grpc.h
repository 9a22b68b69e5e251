/* grpc - the connection's side of a gRPC call on HTTP/2 (gRPC's "HTTP2" protocol document).
 *
 * request.c handles the request: headers, bytes, messages. grpc.c sends the answers. Private to
 * this folder. */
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
    void *call; /* the service's side; NULL: not open yet, or closed */
    struct grpc *next_free;
    struct timer deadline;
    uint64_t margin_ns; /* the timer is set this much before the deadline */
    /* the request */
    struct buf message; /* as far as it has arrived */
    struct buf waiting; /* what arrived and is not taken yet */
    size_t unread;  /* bytes of messages that the method has not consumed, with RPC_MESSAGE_COST for
                       each */
    size_t charged; /* bytes counted in the budget */
    struct admission_item *large;
    uint8_t head[RPC_FRAME_LEN];
    uint8_t head_n;
    bool head_done;
    bool gzip;   /* messages may be compressed */
    bool handed; /* the (first) message was handed to the service */
    bool taking; /* take() is running further up the stack */
    enum rpc_input input;
    /* the answer */
    struct outbox box;
    struct credit credit;
    enum response_state response;
    bool answered; /* the answer is complete */
};

/* Close the call from this side. */
void grpc_hang_up(struct grpc *g, enum grpc_code code);
/* The answer has begun: release the request's deadline and its place in admission. */
void grpc_request_over(struct grpc *g);
/* End the call with an error of this side: a bad message, or a deadline. */
void grpc_reject(struct grpc *g, enum grpc_code code, const char *text);
void grpc_free_all(struct rpc_server *s); /* frees the structs kept for reuse */
/* The method can take more messages. */
void grpc_go_on(struct grpc *g);

extern const struct rpc_transport_ops grpc_transport; /* the transport is the struct grpc */

/* Refuse a stream that has no call: the status goes into the headers, there is no body. */
void grpc_refuse(struct http_stream *stream, unsigned http_status, enum grpc_code code,
                 const char *text, const char *explain);

#endif
