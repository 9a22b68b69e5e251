/* identity - verifies that the other end of an incoming or outgoing peer connection is the member
 * that it claims to be. Private to this folder.
 *
 * The CA's signature shows that a certificate may belong to a member, but not to which member. With
 * a stolen key, one member could impersonate another (etcd-io/etcd#22026). With --peer-identity,
 * the certificate must be valid for a host in the member's peer URLs, or its key must be the first
 * one seen for the member (pins.h).
 *
 * A "stranger" is a member ID that this member does not know. It may be a leader that was added
 * while this member was down, so it cannot always be rejected. If peers present certificates, a
 * stranger is accepted only while no known member is the leader, and only after a server at the
 * stranger's peer URL has answered with that ID. The owner of a mere client certificate cannot run
 * such a server. An outbound member cannot be dialed, so its certificate must have its name.
 *
 * A single-member cluster also accepts such a stranger, but only to compare histories: this member
 * may be the first member of a cluster that has since grown, and may have lost its data. */
#ifndef MOAT_SERVER_PEER_IDENTITY_H
#define MOAT_SERVER_PEER_IDENTITY_H

#include "net/tls/certificate.h"
#include "server/peer/peers.h"

/* A leader that has sent no entries or heartbeats for this long is no longer considered the
 * leader. */
#define IDENTITY_LEADER_SILENT_MS 5000u

/* The identity that the other end of a connection claims. */
struct identity_claim {
    uint64_t member;
    /* The peer's certificate (borrowed). NULL if no certificate was verified, in which case the
     * identity is not checked. */
    struct x509_st *certificate;
    bool dialled; /* the connection is outgoing */

    /* The fields below hold the progress of the checks. Initialize them to zero. */
    bool bound;       /* the checks have passed for a member in the member list */
    bool called_back; /* this member has begun connecting to the unknown member's peer URLs */
    uint64_t reading; /* sequence number of the awaited read of the pinned keys file */
};

/* Return true if the ID is in neither the member list nor the Raft configuration. */
bool identity_is_stranger(const struct peers *p, uint64_t member);
/* Return true if this member is the leader of a cluster without other members. */
bool identity_is_alone(const struct peers *p);
/* Return true if this member is the leader, or the leader is a known member that was heard from
 * recently. */
bool identity_has_known_leader(const struct peers *p);

/* Verify a claimed identity. Unless the result is RC_OK, `why` contains a message. RC_AGAIN means
 * that the check is pending: call again after peers_review, or use `why` when giving up. */
MUST_USE enum rc identity_verify(struct peers *p, struct identity_claim *claim, struct err *why);
/* Verify that the certificate of an unknown member is valid for the outbound name in `urls`. */
MUST_USE enum rc identity_verify_name(const struct identity_claim *claim, struct slice urls,
                                      struct err *why);
/* Return true if an accepted peer connection may stay open, given the current member list and
 * leader. A verified connection survives a change of its member's URLs, because `member update` is
 * run before the member moves. */
bool identity_holds(struct peers *p, struct identity_claim *claim);

#endif
