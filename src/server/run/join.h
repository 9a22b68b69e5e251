/* join - before its first start, a member asks the other members which cluster they are in, so that
 * it never stores a wrong identity.
 *
 * In every function, `id` holds the member ID and cluster ID that the flags describe. `id` is
 * updated if the member joins a cluster, or if the start is refused because the member has run
 * before. */
#ifndef MOAT_SERVER_RUN_JOIN_H
#define MOAT_SERVER_RUN_JOIN_H

#include "net/tls/tls.h"
#include "server/run/first_start.h"

enum join_outcome {
    JOIN_UNANSWERED,  /* no other server has answered */
    JOIN_UNCONFIRMED, /* no running server is in the configured cluster */
    JOIN_FOUNDER,     /* a server of the configured cluster is running and expects this member */
    JOIN_ADDED        /* a running cluster has added this member; id holds the assigned IDs */
};

/* Join with --initial-cluster-state=existing: compare the running cluster's members with
 * --initial-cluster, as etcd does, and adopt the ID that `member add` assigned. */
MUST_USE enum rc join_ask(struct first_start *f, struct err *err);
/* Check a first start with --initial-cluster-state=new. Returns RC_FOREIGN if this member has run
 * before and has lost its data, or if another member is an etcd server. A running cluster with a
 * different token is ignored, on the assumption that it is being replaced. */
MUST_USE enum rc join_check_new(struct first_start *f, enum join_outcome *out, struct err *err);
/* After join_check_new, wait while a listed server is in a cluster that lacks this member. Returns
 * RC_CANCELED after a signal. */
MUST_USE enum rc join_await(struct first_start *f, enum join_outcome *out, struct err *err);
/* Check the first start on data that was restored without peer URLs or cluster token. Returns
 * RC_FOREIGN if starting would create a second cluster next to a running one. */
MUST_USE enum rc join_check_restored(const struct conf *conf, struct tls *tls,
                                     const struct identity *id, struct err *err);

#endif
