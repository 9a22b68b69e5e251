/* outbox - the bytes queued for one client. It is an http_source that sends copied bytes, owned
 * buffers and shared blobs in order.
 *
 * Queued bytes count against the memory budget. A shared blob counts once, however many outboxes it
 * is in. */
#ifndef MOAT_ETCD_RPC_OUTBOX_H
#define MOAT_ETCD_RPC_OUTBOX_H

#include "core/base/blob.h"
#include "core/base/list.h"
#include "net/http/http.h"

struct outbox {
    struct http_source source;
    /* Called when the HTTP stream has taken n bytes from the outbox. */
    void (*taken)(struct outbox *o, size_t n);
    struct http_budget *budget;
    struct list pieces;
    bool ended;
};

/* Add a blob to the memory budget when it is queued, and remove it when it leaves the queue. A blob
 * counts once, however many queues it is in. budget may be NULL. */
void outbox_enter(struct http_budget *budget, struct blob *b);
void outbox_leave(struct http_budget *budget, struct blob *b);

void outbox_init(struct outbox *o, void (*taken)(struct outbox *o, size_t n),
                 struct http_budget *budget);
/* Use the outbox as the response body of an HTTP stream whose headers have been set. When the
 * stream ends, the outbox is emptied. */
void outbox_attach(struct outbox *o, struct http_stream *stream);
void outbox_fini(struct outbox *o); /* frees data that was added after the stream ended */

void outbox_copy(struct outbox *o, struct slice bytes);
/* queue the bytes, taking ownership of them */
void outbox_take(struct outbox *o, struct buf *bytes);
/* queue the blob, adding a reference to it */
void outbox_share(struct outbox *o, struct blob *bytes);
void outbox_end(struct outbox *o); /* mark the end of the body */

#endif
