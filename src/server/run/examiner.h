/* examiner - answers moatpb.Inspect/Diagnose for a running server: applies the rules about its
 * settings (etcd/review/review.h), and describes its connections with the other members. */
#ifndef MOAT_SERVER_RUN_EXAMINER_H
#define MOAT_SERVER_RUN_EXAMINER_H

#include "server/run/peer_transport.h"
#include "server/run/services.h"

/* A refused member tries again every second, so an older refusal is no longer reported. */
#define EXAMINER_REFUSAL_S   30u
#define EXAMINER_CLIENTS_MAX 256u /* client connections in one response */

struct examiner {
    struct env *env;
    const struct peer_transport *transport;
    const struct tls_config *clients;
    const struct tls_config *peers;
    const struct services *services;

    struct api_examiner api; /* for api_options.examiner */
    bool busy;
    struct job job; /* while busy, the worker owns the following fields */
    bool alone;
    int64_t now_s;
    struct rule_report report;
};

/* Log the start-up warnings, and prepare for calls. The arguments must outlive the examiner.
 * clients and peers are the TLS of the listeners. */
void examiner_start(struct examiner *e, struct env *env, const struct peer_transport *transport,
                    const struct tls_config *clients, const struct tls_config *peers,
                    const struct services *services);
/* Wait for an examination that is under way. Accepts a zeroed examiner. */
void examiner_fini(struct examiner *e);

#endif
