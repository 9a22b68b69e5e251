/* handshake - probes one URL without blocking, until pki/doctor/tls.h can diagnose it. No request
 * other than the probes' is sent, so the server's certificate is recorded but not verified. */
#ifndef MOAT_DOCTOR_CLUSTER_HANDSHAKE_H
#define MOAT_DOCTOR_CLUSTER_HANDSHAKE_H

#include "pki/doctor/dial.h"
#include "pki/doctor/tls.h"

/* {0} is a handshake that has not begun. */
struct handshake {
    struct doctor_link link; /* the results */
    struct fetch_endpoint at;
    struct io_loop *loop;
    struct probe_options own; /* only chain and key are set */
    struct probe_dial *dial;  /* the probe in progress, or NULL */
    uint64_t begun_ns;        /* 0 if it has not begun */
};

/* Discard earlier results and begin. cert and key may be NULL, and must stay valid until the
 * handshake has ended. */
void handshake_begin(struct handshake *h, struct io_loop *loop, const struct fetch_endpoint *at,
                     const struct pem_file *cert, const struct pem_file *key);
/* Continue after an event. Returns true while a probe is in progress. */
bool handshake_advance(struct handshake *h);
void handshake_stop(struct handshake *h); /* keeps the results so far */
void handshake_fini(struct handshake *h);

#endif
