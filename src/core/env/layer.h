/* layer - the interface of one protocol layer on a connection: feed, emit and close.
 *
 * A connection is a socket with a stack of layers on it, such as TLS and then HTTP. The code that
 * accepts or dials the connection builds the stack. Received bytes are pushed upwards with feed.
 * Bytes to send are pulled downwards with emit, and only when the socket can accept more. The top
 * layer therefore notices a full socket, and no queues are needed between layers.
 *
 * When the socket is readable, its owner (src/net/io) calls feed on the bottom layer. When the
 * socket is writable or a layer has called wake, the owner calls emit until it yields nothing. Both
 * run on the loop thread, and never one from within the other. Each woken connection is flushed
 * once per loop iteration. */
#ifndef MOAT_CORE_ENV_LAYER_H
#define MOAT_CORE_ENV_LAYER_H

#include "core/base/blob.h"
#include "core/base/buf.h"
#include "core/base/cc.h"
#include "core/base/rc.h"

struct layer;

/* The operations that a protocol layer (such as TLS or HTTP) can request from the protocol layer or
 * socket below it. */
struct layer_below {
    /* Report that the protocol layer has data to send, so that the connection is flushed. This is
     * cheap and may be called at any time. */
    void (*wake)(struct layer_below *b);
    /* Pause or resume reading from the connection's socket. A protocol layer pauses reading when it
     * cannot accept more data. */
    void (*pause)(struct layer_below *b, bool paused);
    /* Close the connection after all pending output has been sent. The protocol layer receives no
     * more input. May be called from the layer's feed function. */
    void (*finish)(struct layer_below *b);
    /* Half-close the connection after all pending output has been sent; the protocol layer must not
     * send anything afterwards. The layer still receives the peer's data. When the peer has also
     * closed its half, the connection closes with RC_END. */
    void (*end)(struct layer_below *b);
    /* Add bytes of a shared buffer (blob) to the output without copying them. Call this only from
     * the layer's emit function. Takes ownership of one reference to the blob. If this function
     * pointer is NULL, append the bytes to emit's `out` instead. */
    void (*share)(struct layer_below *b, struct blob *blob, struct slice bytes);
    /* A static text that explains why the protocol layer is being closed, or NULL if nothing is
     * known beyond the result code. */
    const char *why;
};

struct layer_ops {
    /* Process received bytes; all of `in` must be consumed. If this returns an error, the
     * connection closes after any remaining output, such as a GOAWAY, has been sent. */
    enum rc (*feed)(struct layer *l, struct slice in);
    /* Append up to about max bytes to send. Append nothing if there is nothing to send now. */
    enum rc (*emit)(struct layer *l, struct buf *out, size_t max);
    /* Return true if the protocol layer has data to send. The connection is then flushed again. */
    bool (*pending)(const struct layer *l);
    /* The last call to the protocol layer, which must free itself here. Either the peer has closed
     * its half of the connection (RC_END), or the connection has closed. */
    void (*close)(struct layer *l, enum rc why);
    /* Called when the peer has half-closed the connection, for a protocol layer that can continue
     * to send. If this is NULL, the connection closes after all pending output has been sent. */
    void (*ended)(struct layer *l);
};

struct layer {
    const struct layer_ops *ops;
    struct layer_below *below;
};

#endif
