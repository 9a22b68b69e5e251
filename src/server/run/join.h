/* join - a member that has not started yet asks the other members which cluster they are in, so
 * that it stores the right identity or none.
 *
 * In every call id holds the IDs that the flags describe; it is updated when the member joins, and
 * when it is refused because it has run before. */
#ifndef MOAT_SERVER_RUN_JOIN_H
#define MOAT_SERVER_RUN_JOIN_H

#include "net/tls/tls.h"
#include "server/datadir/identity.h"

enum join_outcome {
    JOIN_UNCONFIRMED, /* no running server is in the configured cluster */
    JOIN_FOUNDER,     /* a server is in the configured cluster, which waits for this member */
    JOIN_ADDED        /* a running cluster has added this member, and id has its IDs */
};

/* For --initial-cluster-state=existing. Compare the running cluster's members with
 * --initial-cluster, as etcd does, and take the ID that `member add` assigned. */
MUST_USE enum rc join_ask(const struct conf *conf, struct tls *tls, struct identity *id,
                          struct err *err);
/* For --initial-cluster-state=new. RC_FOREIGN: the member has run before and lost its data, or
 * another member is an etcd. A cluster with another token is ignored: it is being replaced. */
MUST_USE enum rc join_check_new(const struct conf *conf, struct tls *tls, struct identity *id,
                                enum join_outcome *out, struct err *err);
/* For data that was restored without member flags. RC_FOREIGN: starting it would create a second
 * cluster next to one that is running. */
MUST_USE enum rc join_check_restored(const struct conf *conf, struct tls *tls,
                                     const struct identity *id, struct err *err);

#endif
