/* deferred - holds an accepted connection until its protocol layers can be created. Meanwhile the
 * first bytes received are buffered, and reading is paused. */
#ifndef MOAT_DAEMON_LISTEN_DEFERRED_H
#define MOAT_DAEMON_LISTEN_DEFERRED_H

#include "core/base/list.h"
#include "core/env/layer.h"

/* A layer that buffers its input until `above` is set, and then passes everything through. */
struct deferred_layer {
    struct layer layer;
    struct layer *above;
    struct buf early;
};
enum rc deferred_feed(struct layer *l, struct slice in);
enum rc deferred_emit(struct layer *l, struct buf *out, size_t max);
bool deferred_pending(const struct layer *l);

/* Create a placeholder protocol layer for a connection and add it to queue. `make` creates the real
 * protocol layer, which must implement the operation `ended`. `make` is called exactly once, at the
 * latest when the connection closes. */
struct layer *deferred_new(struct list *queue, struct layer *(*make)(void *arg), void *arg);
/* Resume all connections in queue. Do not call this from a callback of a protocol layer of one of
 * those connections. */
void deferred_release(struct list *queue);

#endif
