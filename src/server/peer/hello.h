/* hello - how two members begin to talk: docs/internals/formats/peer.md.
 *
 * Who connects sends PEER_PREFACE, which tells a member from a client that speaks HTTP on the same
 * port, and then says who it is, whom it wants, and which versions of the protocol it speaks. The
 * other end answers with the version to use, or with a sentence why not. Both are messages as
 * core/base/frames.h has them; what a later version adds at their end is ignored. */
#ifndef MOAT_SERVER_PEER_HELLO_H
#define MOAT_SERVER_PEER_HELLO_H

#include "core/base/buf.h"
#include "core/base/rc.h"
#include "db/state/level.h"

#define PEER_PREFACE       "MOAT"
#define PEER_PREFACE_BYTES 4u
/* For that, and then for the hello: who connects and says nothing is hung up on. */
#define PEER_SILENT_MS 10000u

/* Versions of the protocol that this moat speaks. */
#define PEER_VERSION_OLDEST 1u
#define PEER_VERSION_NEWEST 2u

struct peer_hello {
    unsigned oldest, newest; /* versions */
    uint64_t cluster;
    uint64_t from;
    uint64_t to;
    struct slice urls; /* the sender's peer URLs, with commas between, for who does not know it */
    bool for_state;    /* the connection is for a whole state (transfer.h), and for nothing else */
    unsigned level;    /* the highest cluster level that the sender supports */
    unsigned founding_level; /* the sender's (db/state/level.h) */
};

enum peer_refusal {
    PEER_ACCEPTED,
    PEER_REFUSED,
    PEER_REMOVED, /* the sender is no member any more */
};

struct peer_answer {
    enum peer_refusal refusal;
    unsigned version;               /* to use */
    struct slice why;               /* a sentence, when it is refused */
    unsigned level, founding_level; /* of the member that answers, as in the hello */
    uint64_t marks[3];              /* with PEER_REMOVED: member_prove_history */
};

/* Append the whole message. Slices borrow when decoded. */
void peer_hello_encode(const struct peer_hello *h, struct buf *out);
MUST_USE enum rc peer_hello_decode(struct slice in, struct peer_hello *out);
void peer_answer_encode(const struct peer_answer *a, struct buf *out);
MUST_USE enum rc peer_answer_decode(struct slice in, struct peer_answer *out);

/* The newest version that both speak; 0: there is none. */
unsigned peer_version(const struct peer_hello *h);

#endif
