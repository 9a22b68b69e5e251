/* streams - connects enrolled clients to the ports of outbound members, for administration.
 *
 * A client selects OUTBOUND_STREAM_ALPN on the client port, and names a member and a port. This
 * server dials the member, which calls back, and then copies bytes in both directions. The client
 * runs its own TLS inside the stream, so this server can neither read it nor act as the client.
 * The TLS layer below closes the stream when the client's certificate is revoked. */
#ifndef MOAT_SERVER_OUTBOUND_STREAMS_H
#define MOAT_SERVER_OUTBOUND_STREAMS_H

#include "core/env/layer.h"
#include "core/env/log_limit.h"
#include "db/state/members.h"
#include "net/io/loop.h"

/* A user is the name in a client certificate. A request beyond these two limits is refused.
 * The total leaves half of an outbound member's call-back connections to Raft. */
#define OUTBOUND_STREAMS_MAX      128u
#define OUTBOUND_USER_STREAMS_MAX 32u
/* A request beyond the next four limits waits. The unanswered call-backs are counted for each
 * outbound member, and leave most of the transport's call-backs to Raft. */
#define OUTBOUND_CALLS_MAX        12u
#define OUTBOUND_USER_CALLS_MAX   4u
#define OUTBOUND_CALLS_PER_S      60u
#define OUTBOUND_USER_CALLS_PER_S 20u
/* The timeout for each step: receiving the request, waiting for the limits, and the call-back. */
#define OUTBOUND_STEP_MS 3000u
/* The streams to a removed member close within this time. */
#define OUTBOUND_CHECK_MS 500u

struct outbound_streams_options {
    struct io_loop *loop;
    void *arg;
    /* Return the member list and set *self to this member's ID, or return NULL while the database
     * is closed. */
    const struct members *(*members)(void *arg, uint64_t *self);
};

/* It needs no cleanup after the loop's connections and dials have closed. */
struct outbound_streams {
    struct outbound_streams_options opt;
    struct env *env;
    struct list open; /* the streams that count towards the limits */
    struct outbound_call {
        uint64_t user;
        uint64_t until_ns; /* the call-back counts towards the rates until this time */
    } recent[OUTBOUND_CALLS_PER_S];
    size_t oldest; /* index in `recent` */
    struct log_window refusals;
};

void outbound_streams_init(struct outbound_streams *all,
                           const struct outbound_streams_options *opt);
/* Return the layer for a connection that has selected the protocol. `user` is the name in the
 * client's verified certificate, or empty. It is copied. */
struct layer *outbound_streams_accept(struct outbound_streams *all, struct slice user);

#endif
