/* transport - the interface between connections and services. Only whole messages cross it, except
 * for large responses, which may cross in parts.
 *
 * A transport speaks gRPC or JSON on a connection, or serves a call from within this process. The
 * service side runs the methods and owns the state. Neither side reads the other's memory: whatever
 * crosses either changes owner, or is immutable with an atomic reference count (core/base/blob.h).
 * The function calls could therefore be replaced by a queue between two threads
 * (tests/unit/etcd/rpc/ring.c).
 *
 * For each call, the transport calls open, then message for each request message, then end. It
 * calls taken when the client has read response bytes. The service calls message for each response,
 * or begin and part for a large one. It calls consumed when it has processed a request message.
 *
 * The service ends a call with its last message or with end. The transport always ends it with
 * close, after which the service sends nothing more. */
#ifndef MOAT_ETCD_RPC_TRANSPORT_H
#define MOAT_ETCD_RPC_TRANSPORT_H

#include "etcd/rpc/rpc.h"

/* Initial number of bytes of a large response that are produced before the client reads them. */
#define RPC_PART_FIRST (32u << 10)
/* The bytes of a large response that are produced ahead of the client double up to this size while
 * the client keeps up. All large responses share this amount. */
#define RPC_PART_MAX (256u << 10)
/* Bytes of a large response that are produced ahead of the client while the memory budget is
 * low. */
#define RPC_PART_SHORT (8u << 10)
/* Overhead in bytes that is counted for each queued message, in addition to its size. */
#define RPC_MESSAGE_COST 128u

/* The functions through which a call sends its responses. These functions must not access the
 * struct rpc_call. */
struct rpc_transport_ops {
    /* Send a message. body starts with RPC_FRAME_LEN unused bytes; the transport takes its memory
     * and leaves it empty. If last is true, the call ends with status OK after this message. */
    void (*message)(void *transport, struct buf *body, bool last);
    /* Send a message in two parts, as for rpc_send_shared. If NULL, the parts are copied and passed
     * to `message`. */
    void (*shared)(void *transport, struct slice head, struct blob *tail);
    /* Send the call's only message in parts: begin() announces the message's length, and part()
     * takes ownership of each part. If `last` is true, the call ends with status OK after that
     * part. */
    void (*begin)(void *transport, uint64_t len);
    void (*part)(void *transport, struct buf *part, bool last);
    /* End the call with OK or with an error; explain may be NULL. If it is called between two
     * parts, the message is incomplete. */
    void (*end)(void *transport, enum grpc_code code, const char *text, const char *explain);
    /* Report that the method has consumed a message; n is its size plus RPC_MESSAGE_COST. NULL if
     * the transport does not need this. */
    void (*consumed)(void *transport, size_t n);
    /* Let the client send the large message that the gate has held (etcd/rpc/gate.h). NULL if the
     * transport announces no messages. */
    void (*proceed)(void *transport);
};

/* The parameters of a new call. The strings are copied. */
struct rpc_opening {
    const struct rpc_method *method;
    const struct rpc_transport_ops *ops;
    void *transport;
    struct slice token; /* with or without "Bearer "; p is NULL if there is no token */
    struct slice peer;  /* the client's address, for display */
    /* The common name of the client certificate if it names a user; otherwise empty. */
    struct slice name;
    uint64_t origin; /* a number that uniquely identifies the connection */
    bool needs_leader;
    struct http_conn *conn;     /* only for the gate (etcd/rpc/gate.h); may be NULL */
    struct http_stream *stream; /* only for the gate; may be NULL */
    bool json;                  /* the transport is the JSON gateway */
    bool internal;              /* the server makes the call to itself */
};

/* The functions through which a transport drives a call. open returns the handle that the other
 * functions take. */
struct rpc_dispatch_ops {
    void *(*open)(void *arg, const struct rpc_opening *o);
    /* Deliver a request message. Takes the message's memory and leaves the buffer empty. */
    void (*message)(void *call, struct buf *message);
    void (*end)(void *call); /* the client has finished sending */
    /* Report that the client has read n bytes, including RPC_FRAME_LEN for each message. */
    void (*taken)(void *call, size_t n);
    /* Report that the transport has finished with the call. code is the call's status, unless the
     * service has already ended the call. */
    void (*close)(void *call, enum grpc_code code);
};

/* Dispatches calls to a server's own methods. The argument of open is the struct rpc_server. */
extern const struct rpc_dispatch_ops rpc_calls;

/* Return the method with this path, such as "/etcdserverpb.KV/Range", or NULL if there is none. */
const struct rpc_method *rpc_method_at(const struct rpc_server *s, struct slice path);

#endif
