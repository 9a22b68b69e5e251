/* outbox - bytes queued for one client: an http_source filled from copies, buffers and shared
 * blobs, in order.
 *
 * Waiting bytes count in the budget; a shared blob counts once, however many outboxes it waits
 * in. */
#ifndef MOAT_ETCD_RPC_OUTBOX_H
#define MOAT_ETCD_RPC_OUTBOX_H

#include "core/base/blob.h"
#include "core/base/list.h"
#include "net/http/http.h"

struct outbox {
    struct http_source source;
    /* Called when n bytes were pulled. */
    void (*taken)(struct outbox *o, size_t n);
    struct http_budget *budget;
    struct list pieces;
    bool ended;
};

/* Count a blob that starts to wait, or no longer does, in the budget (which may be NULL): once for
 * all places it waits in. */
void outbox_enter(struct http_budget *budget, struct blob *b);
void outbox_leave(struct http_budget *budget, struct blob *b);

void outbox_init(struct outbox *o, void (*taken)(struct outbox *o, size_t n),
                 struct http_budget *budget);
/* Let the stream, whose headers are set, pull from the outbox. The stream empties it when it
 * ends. */
void outbox_attach(struct outbox *o, struct http_stream *stream);
void outbox_fini(struct outbox *o); /* frees what was added after the stream had ended */

void outbox_copy(struct outbox *o, struct slice bytes);
void outbox_take(struct outbox *o, struct buf *bytes);   /* takes them over */
void outbox_share(struct outbox *o, struct blob *bytes); /* one more owner of them */
void outbox_end(struct outbox *o);                       /* nothing follows */

#endif
