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

/* The operations that a layer can request from the layer or socket below it. */
struct layer_below {
    /* Report that there is data to emit, so that the connection is flushed. This is cheap and may
     * be called at any time. */
    void (*wake)(struct layer_below *b);
    /* Pause or resume input, down to the socket. A layer pauses when it cannot accept more data. */
    void (*pause)(struct layer_below *b, bool paused);
    /* Close the connection after all output has been emitted. No more input is fed. May be called
     * from feed. */
    void (*finish)(struct layer_below *b);
    /* Half-close the connection after emitting everything. The peer's bytes are still fed; when the
     * peer has closed its half, too, the connection closes (RC_END). Nothing may be emitted
     * afterwards. */
    void (*end)(struct layer_below *b);
    /* Within emit, add bytes of a blob to the output without copying them. Takes ownership of one
     * reference to the blob. If this pointer is NULL, append the bytes to `out` instead. */
    void (*share)(struct layer_below *b, struct blob *blob, struct slice bytes);
    /* A static text that explains why the layer is being closed, or NULL if the result code says
     * all that is known. */
    const char *why;
};

struct layer_ops {
    /* Consume all of `in`. If this returns an error, the connection closes after any remaining
     * output, such as a GOAWAY, has been emitted. */
    enum rc (*feed)(struct layer *l, struct slice in);
    /* Append up to about max bytes to send. Append nothing if there is nothing to send now. */
    enum rc (*emit)(struct layer *l, struct buf *out, size_t max);
    /* Return true if emit would append data. The connection is then flushed again. */
    bool (*pending)(const struct layer *l);
    /* The last call, which must free the layer. The peer has closed its half (RC_END), or the
     * connection has closed. */
    void (*close)(struct layer *l, enum rc why);
    /* Called when the peer has closed its half, for a layer that can continue to send. If this is
     * NULL, the connection closes after all output has been emitted. */
    void (*ended)(struct layer *l);
};

struct layer {
    const struct layer_ops *ops;
    struct layer_below *below;
};

#endif
