/* identity - checks that the other end of a peer connection is the member that it claims to be. The
 * checks apply to incoming and outgoing connections. Private to this folder.
 *
 * The CA says that a certificate may be a member's, but not which member's: with a stolen key one
 * member could speak for another (etcd-io/etcd#22026). With --peer-identity the certificate must be
 * valid for a host of the member's peer URLs, or its key must be the first one seen (pins.h).
 *
 * A stranger is an ID that this member has not heard of. It may be a leader that was added while
 * this member was away, so it cannot always be refused. Where peers show certificates, a stranger
 * is accepted only while no known member leads, and only after a server at its peer URL has
 * answered to that ID. The owner of a client certificate cannot run such a server.
 *
 * A server that is alone also accepts such a stranger, but only to compare histories: it may be the
 * first member of a cluster that has grown, and have lost its data. */
#ifndef MOAT_SERVER_PEER_IDENTITY_H
#define MOAT_SERVER_PEER_IDENTITY_H

#include "net/tls/certificate.h"
#include "server/peer/peers.h"

/* A leader that has sent no entries or heartbeats for this long no longer counts as one. */
#define IDENTITY_LEADER_SILENT_MS 5000u

/* Who the other end of one connection claims to be. */
struct identity_claim {
    uint64_t member;
    struct x509_st *certificate; /* borrowed; NULL: none was verified, and nothing is checked */
    bool dialled;                /* the connection is an outgoing one */

    /* Progress of the checks; zero at first. */
    bool bound;       /* it has passed them for a member that the state has */
    bool called_back; /* the stranger's URLs are being dialled */
    uint64_t reading; /* of the key files, which it waits for */
};

/* Neither the state nor consensus has this ID. */
bool identity_is_stranger(const struct peers *p, uint64_t member);
/* This member leads a cluster that has no other members. */
bool identity_is_alone(const struct peers *p);
/* This member leads, or a known member does and is still heard from. */
bool identity_has_known_leader(const struct peers *p);

/* Unless the result is RC_OK, why has a sentence. RC_AGAIN: ask again after peers_review; why is
 * for a caller that gives up. */
MUST_USE enum rc identity_verify(struct peers *p, struct identity_claim *claim, struct err *why);
/* May an accepted connection stay, by what is known now? A bound one outlasts a change of its
 * member's URLs, because `member update` comes before the move. */
bool identity_holds(struct peers *p, struct identity_claim *claim);

#endif
