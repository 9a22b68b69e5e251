/* connector - connects a client to one of its endpoints that serves.
 *
 * It uses one endpoint at a time, the first that answers. When the connection is lost, or the
 * server says that it cannot serve, the next endpoint is tried, and so on in turn, with growing
 * pauses between rounds. Nothing here blocks: after RC_AGAIN call again when something has
 * changed. */
#ifndef MOAT_ETCD_CLIENT_CONNECTOR_H
#define MOAT_ETCD_CLIENT_CONNECTOR_H

#include "core/base/backoff.h"
#include "etcd/client/client.h"

struct connector {
    struct io_loop *loop;
    const struct client_options *opt; /* its owner's */
    struct fetch_endpoint *endpoints;
    size_t count;
    size_t at; /* the endpoint in use */
    struct client_conn *conn;
    struct client_call *proof; /* under way: can it serve? */
    struct timer timer;        /* an endpoint's time, or a rest between rounds */
    struct backoff backoff;
    size_t tried;    /* in this round */
    unsigned turn;   /* of the endpoint in use: an earlier turn's calls say nothing about it */
    size_t failures; /* in a row, of whatever endpoint */
    bool used;       /* it was given out */
    bool proven;     /* a gRPC server has answered on it */
    bool patient;    /* its time is over, and there is no other to try */
    bool troubled;   /* opt->trouble was called, and nobody has served since */
};

void connector_init(struct connector *k, struct io_loop *loop, const struct client_options *opt);
void connector_fini(struct connector *k);

/* RC_OK: conn can be asked; RC_AGAIN: not yet. proven: it must also be known to reach a server.
 * What stands before the servers and cannot reach them (a proxy's 503) takes calls all the same; a
 * read is simply made again elsewhere, a write must not be. */
MUST_USE enum rc connector_ready(struct connector *k, bool proven);
/* Who waited has no more time: tell what has not answered, unless trouble was told of. Others may
 * still wait for it. */
void connector_expire(struct connector *k);

/* A call has shown that a server serves. */
void connector_succeed(struct connector *k);
/* A call of that turn ended so, and is to be made again: by another endpoint, if this one cannot
 * serve. served: it did, and was lost later. What another call has found out is not found out
 * twice. */
void connector_lose(struct connector *k, unsigned turn, bool served,
                    const struct client_status *status);

#endif
