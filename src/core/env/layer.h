/* layer - one stage of a connection's byte stream: feed, emit, close.
 *
 * A connection is a socket with a stack of layers on it, bottom up (TLS, then HTTP), composed by
 * whoever accepts or dials it. Received bytes are fed upwards. Bytes to send are pulled downwards,
 * and only when the socket can take more: so the top layer notices a full socket, and no queue is
 * needed in between:
 *
 *   socket readable:            layer->feed(bytes) → … → the layer above
 *   socket writable, or woken:  layer->emit(buf, max) until it gives none
 *
 * The owner of the socket (src/net/io) calls feed and emit on the loop thread, never one within the
 * other, and flushes each woken connection once per turn of the loop. */
#ifndef MOAT_CORE_ENV_LAYER_H
#define MOAT_CORE_ENV_LAYER_H

#include "core/base/blob.h"
#include "core/base/buf.h"
#include "core/base/cc.h"
#include "core/base/rc.h"

struct layer;

/* What a layer can ask of the layer, or socket, below it. */
struct layer_below {
    /* There is something to emit: mark the connection dirty. Cheap; may be called at any time. */
    void (*wake)(struct layer_below *b);
    /* Stop feeding, or continue, down to the socket: a layer above has enough. */
    void (*pause)(struct layer_below *b, bool paused);
    /* Close the connection after emitting everything. No feed follows. Safe within feed. */
    void (*finish)(struct layer_below *b);
    /* Half-close the connection after emitting everything. The peer's bytes are still fed; when the
     * peer has closed its half, too, the connection closes (RC_END). Nothing may be emitted
     * afterwards. */
    void (*end)(struct layer_below *b);
    /* Within emit, which gets out: these bytes of the blob come next. They are sent from there; one
     * owner's share of the blob is taken over. NULL: append the bytes to out. */
    void (*share)(struct layer_below *b, struct blob *blob, struct slice bytes);
    /* The reason for the layer's close, where a layer below knows more than its code says. Static,
     * or NULL. */
    const char *why;
};

struct layer_ops {
    /* Consume all of `in`. After an error the connection closes once emit has nothing more (a
     * GOAWAY, for example). */
    enum rc (*feed)(struct layer *l, struct slice in);
    /* Append at most about max bytes to send. Appending nothing means that there is nothing now. */
    enum rc (*emit)(struct layer *l, struct buf *out, size_t max);
    /* Would emit append something? Then the connection stays in the list of those to flush. */
    bool (*pending)(const struct layer *l);
    /* The peer has closed its half (RC_END), or the connection is gone. Frees the layer; last
     * call. */
    void (*close)(struct layer *l, enum rc why);
    /* For a layer that can still send after the peer has closed its half. NULL: the connection
     * closes once everything is emitted. */
    void (*ended)(struct layer *l);
};

struct layer {
    const struct layer_ops *ops;
    struct layer_below *below;
};

#endif
