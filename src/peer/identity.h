/* identity - is whoever connects the member that it says it is?
 *
 * The CA alone vouches that somebody is a member, not which one: with a stolen key one member could
 * speak for another (etcd-io/etcd#22026). So a member's certificate is bound to it: either it must
 * be valid for a host of the member's peer URLs, or its key must be the one with which the member
 * came first, which a file remembers.
 *
 * An ID that this member has not heard of, a stranger's, is bound to nothing. But it may be that of
 * a leader that was added while this member was away. So a stranger is let in only while no known
 * member leads. Private to this folder. */
#ifndef MOAT_PEER_IDENTITY_H
#define MOAT_PEER_IDENTITY_H

#include "peer/peers.h"
#include "tls/certificate.h"

/* Neither the state nor consensus has this ID. */
bool identity_is_stranger(const struct peers *p, uint64_t member);

/* certificate NULL: the connection has none. Not RC_OK: why is a sentence. */
MUST_USE enum rc identity_judge(const struct peers *p, uint64_t member, struct x509_st *certificate,
                                struct err *why);

#endif
