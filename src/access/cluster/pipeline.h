/* pipeline - makes many independent requests, several at a time.
 *
 * Every request about users and roles passes through the Raft log. Requests that are in flight
 * together share the log's disk syncs and the network's round trips. */
#ifndef MOAT_ACCESS_CLUSTER_PIPELINE_H
#define MOAT_ACCESS_CLUSTER_PIPELINE_H

#include "etcd/client/calls.h"

#define ACCESS_PIPELINE_MAX 32u /* requests in flight */

struct access_pipeline {
    size_t n;
    /* Begin request i with client_unary_begin and no deadline, and return where its response goes
     * in *response. */
    struct client_unary *(*begin)(void *arg, size_t i, void **response);
    void *arg;
    struct arena *arena; /* for the contents of the responses */
};

/* Block until all requests have succeeded or one has failed, which c->status then describes. The
 * server may execute the requests in any order. */
MUST_USE enum rc access_pipeline_run(struct calls *c, const struct access_pipeline *p);

#endif
