/* deferred - a connection whose stack of layers is made later. Until then its first bytes are kept,
 * and no more are read. */
#ifndef MOAT_DAEMON_LISTEN_DEFERRED_H
#define MOAT_DAEMON_LISTEN_DEFERRED_H

#include "core/base/list.h"
#include "core/env/layer.h"

/* The layer waits in queue. make is called exactly once, at the latest when the connection closes,
 * and returns a layer that has the operation `ended`. */
struct layer *deferred_new(struct list *queue, struct layer *(*make)(void *arg), void *arg);
/* Let all connections in queue go on. Not within a call of one of their layers. */
void deferred_release(struct list *queue);

#endif
