/* transport - the border between connections and services, which whole messages cross.
 *
 * On one side are the connections: a transport speaks gRPC or JSON, or serves a call from within
 * this process. On the other side are the calls of the methods, and behind them the state. Neither
 * side reads the other's memory. Everything that crosses is either handed over, or immutable with
 * an atomic reference count (core/base/blob.h). So what is a function call today may become a ring
 * between two threads (tests/unit/etcd/rpc/ring.c).
 *
 *     in    open, then message …, end; taken: credit for answers; close
 *     out   message …; or begin, part …; consumed: credit for messages; end
 *
 * The service ends a call with its last message or with end; the transport always ends it with
 * close. After close nothing more comes out. */
#ifndef MOAT_ETCD_RPC_TRANSPORT_H
#define MOAT_ETCD_RPC_TRANSPORT_H

#include "etcd/rpc/rpc.h"

/* Bytes of a large answer that are made ahead of the client … */
#define RPC_PART_FIRST   (32u << 10)
#define RPC_PART_MAX     (256u << 10) /* … doubled when it takes them; all answers share it */
#define RPC_PART_SHORT   (8u << 10)   /* used instead while memory is short */
#define RPC_MESSAGE_COST 128u /* bytes that a waiting message counts in addition to its own */

/* Where a call's answers go. None of these functions may use the call. */
struct rpc_transport_ops {
    /* A message behind RPC_FRAME_LEN unused bytes; the body is taken over and emptied. last: the
     * call ends with it, with status OK. */
    void (*message)(void *transport, struct buf *body, bool last);
    /* A message in two parts, as for rpc_send_shared. NULL: message gets a copy. */
    void (*shared)(void *transport, struct slice head, struct blob *tail);
    /* The only message has len bytes and comes in parts, which are taken over and emptied; last as
     * above. */
    void (*begin)(void *transport, uint64_t len);
    void (*part)(void *transport, struct buf *part, bool last);
    /* The call ends, with OK or an error (explain may be NULL). Between two parts it means that the
     * message is cut short. */
    void (*end)(void *transport, enum grpc_code code, const char *text, const char *explain);
    /* The method has consumed a message: n is its size plus RPC_MESSAGE_COST. NULL: the transport
     * does not count. */
    void (*consumed)(void *transport, size_t n);
};

/* A call begins. What is borrowed is copied. */
struct rpc_opening {
    const struct rpc_method *method;
    const struct rpc_transport_ops *ops;
    void *transport;
    struct slice token; /* with or without "Bearer "; p NULL: none */
    struct slice peer;  /* the client's address, for people */
    struct slice name;  /* its certificate's common name, if that is a user's; or empty */
    uint64_t origin;    /* the same for all calls of one connection, and for no other */
    bool needs_leader;
};

/* From a transport to the calls. open returns the call that the others take. */
struct rpc_dispatch_ops {
    void *(*open)(void *arg, const struct rpc_opening *o);
    void (*message)(void *call, struct buf *message); /* taken over and emptied */
    void (*end)(void *call);                          /* no further message */
    /* The client took n bytes, RPC_FRAME_LEN of them for each message. */
    void (*taken)(void *call, size_t n);
    /* The call is over on the transport's side. code says how, unless the service had ended it. */
    void (*close)(void *call, enum grpc_code code);
};

/* The one for the calls of a server; arg is the server. */
extern const struct rpc_dispatch_ops rpc_calls;

/* The method of "/etcdserverpb.KV/Range", or NULL. */
const struct rpc_method *rpc_method_at(const struct rpc_server *s, struct slice path);

#endif
