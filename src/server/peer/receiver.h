/* receiver - a connection from another member, on which it speaks and we confirm. Private to this
 * folder. */
#ifndef MOAT_SERVER_PEER_RECEIVER_H
#define MOAT_SERVER_PEER_RECEIVER_H

#include "core/env/layer.h"
#include "server/peer/inner.h"

/* Bytes of one message: the largest entry, and some of consensus's. */
#define RECEIVER_MESSAGE_MAX ((size_t)WAL_ENTRY_BYTES_MAX + (1u << 20))

/* Bytes that all connections of unknown IDs together may hold: room for one leader's message. */
#define RECEIVER_STRANGERS_BYTES_MAX (RECEIVER_MESSAGE_MAX + (1u << 20))

/* How long the answer to a hello may wait for its checks; less than SENDER_DIAL_MS. */
#define RECEIVER_CHECK_MS 4000u

/* Bytes of our answers that it may leave unread. */
#define RECEIVER_UNREAD_MAX (256u << 10)

struct layer *receiver_new(struct peers *p, struct slice address, struct x509_st *certificate);
/* Answer on its connection. */
void receiver_reply(struct receiver *i, struct slice message);
/* Close those of members that have left the cluster, or turn out not to be who they said; answer
 * the hellos whose checks have finished. */
void receivers_review(struct peers *p);
/* Close all. */
void receivers_close(struct peers *p);

#endif
