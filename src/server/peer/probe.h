/* probe - checks during a switch from etcd that moat's protocol reaches a member's peer URLs.
 *
 * A probe is a hello that offers only protocol version 0, so no member can mistake it for a real
 * connection. The connection ends after the answer (docs/internals/formats/peer.md). */
#ifndef MOAT_SERVER_PEER_PROBE_H
#define MOAT_SERVER_PEER_PROBE_H

#include "core/env/layer.h"
#include "net/io/loop.h"
#include "net/tls/tls.h"

/* With several URLs, the highest value counts. */
enum probe_result {
    PROBE_FAILED,  /* no connection, or the hello was rejected */
    PROBE_FOREIGN, /* the server stays silent, or answers in another protocol */
    PROBE_CLOSED,  /* the server has closed the connection without an answer */
    PROBE_ANSWERED
};

struct probes_options {
    struct io_loop *loop;
    struct tls *tls; /* for https URLs; NULL if TLS is not configured */
    bool tls_only;   /* never connect to a URL without TLS */
    uint64_t cluster;
    uint64_t self;
    void *arg;
    /* Never called from within probes_start. `why` is "" for PROBE_ANSWERED. */
    void (*done)(void *arg, uint64_t id, enum probe_result result, const char *why);
};

struct probes;

struct probes *probes_new(const struct probes_options *opt);
/* Cancel all probes. Accepts NULL. */
void probes_free(struct probes *all);
/* Try a member's comma-separated URLs in turn, and cancel an earlier probe of that member. */
void probes_start(struct probes *all, uint64_t id, const char *urls);

/* Return the layer for an incoming connection from which PEER_PREFACE has been read. It answers a
 * probe, and closes any other connection. It may outlive `all`. */
struct layer *probes_accept(const struct probes *all);

#endif
