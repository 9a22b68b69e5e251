/* receiver_inner - the state that the receiver's source files share. Among these files, only
 * receiver.c calls modules that call back into the receiver. */
#ifndef MOAT_SERVER_PEER_RECEIVER_INNER_H
#define MOAT_SERVER_PEER_RECEIVER_INNER_H

#include "server/peer/identity.h"
#include "server/peer/receiver.h"

struct receiver {
    struct layer layer;
    struct list link; /* node in peers.receivers */
    struct peers *peers;
    struct slice address;
    struct identity_claim claim;
    struct buf hello; /* the saved hello, while the identity checks are pending */
    uint64_t from;    /* the peer's member ID; 0 until its hello is accepted */
    /* The identity checks for the hello are pending, and `deadline` is their timeout. */
    bool postponed;
    bool for_state;   /* the connection carries a snapshot */
    bool called_back; /* this member has opened the connection (call_back.h) */
    bool has_message; /* a message has arrived after the hello */
    bool feeding;
    bool over;             /* the connection was refused or replaced; further input is ignored */
    struct timer deadline; /* timeout for receiving and checking the hello */
    uint64_t replied_ns;   /* when this end last sent a message */
    uint64_t heard_ns;     /* when bytes last arrived */
    uint64_t instance;     /* from the accepted hello */
    uint64_t arrived_ns;   /* when newcomer_check first saw the hello, or 0 */
    struct frames in;
    struct buf out;
};

/* Return the member's accepted connection for messages, or NULL. */
struct receiver *receivers_find(const struct peers *p, uint64_t id);

#endif
