/* hello - the handshake of a peer connection (docs/internals/formats/peer.md).
 *
 * The connecting member sends PEER_PREFACE, which distinguishes it from an HTTP client on the same
 * port. It then sends a hello with its own ID, the ID of the member that it expects, and the
 * protocol versions that it supports. The other member answers with the version to use or with the
 * reason for rejecting the connection. Both messages are framed as in core/base/frames.h. Fields
 * that a later version adds at the end are ignored. */
#ifndef MOAT_SERVER_PEER_HELLO_H
#define MOAT_SERVER_PEER_HELLO_H

#include "core/base/buf.h"
#include "core/base/rc.h"
#include "db/state/level.h"

#define PEER_PREFACE       "MOAT"
#define PEER_PREFACE_BYTES 4u
/* Timeout for receiving PEER_PREFACE on a new peer connection, and then for the hello message. A
 * connection that stays silent is closed. */
#define PEER_SILENT_MS 10000u

/* The range of peer protocol versions that this program supports. */
#define PEER_VERSION_OLDEST 1u
#define PEER_VERSION_NEWEST 4u

struct peer_hello {
    unsigned oldest, newest; /* range of supported protocol versions */
    uint64_t cluster;
    uint64_t from;
    uint64_t to;
    /* The sender's peer URLs, comma-separated, for a receiver that does not know the sender. */
    struct slice urls;
    bool for_state; /* the connection carries only a snapshot (transfer.h) */
    unsigned level; /* the highest cluster feature level that the sender supports */
    /* The highest cluster feature level that the sender supported when it bootstrapped the cluster
     * (state_founding_level). */
    unsigned founding_level;
    /* As in struct peers_options; 0 unless the sender is outbound or dials through SSH. */
    uint64_t instance;
    bool starting; /* see clone_is_starting; sent only with an instance */
    /* The name of a joining member, which the member list does not have yet; otherwise empty. */
    struct slice name;
};

enum peer_refusal {
    PEER_ACCEPTED,
    PEER_REFUSED,
    PEER_REMOVED, /* the sender was removed from the cluster */
    /* Only for an outbound member (db/member/clone.h): */
    PEER_POSTPONED, /* another answer follows */
    PEER_COPY       /* another server is connected as the sender's member */
};

struct peer_answer {
    enum peer_refusal refusal;
    unsigned version;               /* the protocol version to use */
    struct slice why;               /* the error message if the connection is rejected */
    unsigned level, founding_level; /* the responder's feature levels; see struct peer_hello */
    /* With PEER_REMOVED: random numbers that prove that the responder shares the removed member's
     * Raft history (member_prove_history). */
    uint64_t marks[3];
    uint64_t instance; /* as in struct peers_options; not sent with PEER_REMOVED */
};

/* Encode or decode a message of the peer handshake: the hello or its answer. Encoding appends the
 * whole message; decoded slices point into the input. */
void peer_hello_encode(const struct peer_hello *h, struct buf *out);
MUST_USE enum rc peer_hello_decode(struct slice in, struct peer_hello *out);
void peer_answer_encode(const struct peer_answer *a, struct buf *out);
MUST_USE enum rc peer_answer_decode(struct slice in, struct peer_answer *out);

/* Return the newest protocol version that both members support, or 0 if there is none. */
unsigned peer_version(const struct peer_hello *h);

#endif
