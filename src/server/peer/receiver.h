/* receiver - an incoming peer connection. The other member sends messages on it, and this member
 * sends only acknowledgements and the messages of peers_send_back. Private to this folder. */
#ifndef MOAT_SERVER_PEER_RECEIVER_H
#define MOAT_SERVER_PEER_RECEIVER_H

#include "core/env/layer.h"
#include "server/peer/inner.h"

/* Maximum size of one message: the largest entry plus room for Raft's overhead. */
#define RECEIVER_MESSAGE_MAX ((size_t)WAL_ENTRY_BYTES_MAX + (1u << 20))

/* Maximum bytes buffered by all connections from unknown member IDs together. This is enough for
 * one message from a leader. */
#define RECEIVER_STRANGERS_BYTES_MAX (RECEIVER_MESSAGE_MAX + (1u << 20))

/* How long identity checks may delay the answer to a peer's hello message. Must be less than the
 * peer's connect timeout, SENDER_DIAL_MS. */
#define RECEIVER_CHECK_MS 4000u

/* Maximum bytes of replies that the other member may leave unread. */
#define RECEIVER_UNREAD_MAX (256u << 10)
/* While bytes arrive, the sender gets a reply at least this often. */
#define RECEIVER_PROGRESS_MS 2000u

struct layer *receiver_new(struct peers *p, struct slice address, struct x509_st *certificate,
                           bool called_back);
/* Send a reply on the incoming connection. */
void receiver_reply(struct receiver *i, struct slice message);
/* Close the connections of members that have left the cluster or failed an identity check, and
 * complete the handshakes whose identity checks have finished. */
void receivers_review(struct peers *p);
/* Return true if an accepted connection from this member is open. */
bool receivers_include(const struct peers *p, uint64_t id);
/* Like receivers_include, but only if that member has dialed the connection itself. */
bool receivers_include_dialed(const struct peers *p, uint64_t id);
/* Send a message back on the member's accepted connection. Returns false if there is none, or if
 * the member does not read. */
bool receivers_reply(struct peers *p, uint64_t to, struct slice message);
/* Close all incoming peer connections. */
void receivers_close(struct peers *p);

#endif
