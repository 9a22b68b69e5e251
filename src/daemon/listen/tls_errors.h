/* tls_errors - logs and counts the connections that fail the TLS handshake.
 *
 * A log line has etcd's error text, the rejected certificate, the flag whose rule was violated,
 * and advice on how to fix the problem. */
#ifndef MOAT_DAEMON_LISTEN_TLS_ERRORS_H
#define MOAT_DAEMON_LISTEN_TLS_ERRORS_H

#include "core/base/buf.h"
#include "core/env/env.h"
#include "core/env/log_limit.h"
#include "net/tls/failure.h"
#include "net/tls/tls.h"

/* maximum handshake failures logged per second; further ones are only counted */
#define TLS_ERRORS_LINES_MAX 50u

#define TLS_ERRORS_RECENT_MAX 8u

/* A refused handshake, for moatpb.Inspect/Diagnose. */
struct tls_refusal {
    uint64_t at_ns;
    char address[64];
    char why[256];    /* "" in an unused entry */
    char hosts[256];  /* of the certificate that was presented, separated by spaces */
    const char *help; /* may be NULL */
};

struct tls_errors {
    struct env *env;
    const struct tls_clients *rules;
    const char *endpoint; /* "client", "peer" or "proxy" */
    const char *flags;    /* prefix of the TLS flags: "--" or "--peer-" */
    const char *suites;   /* name of the cipher suites flag; NULL: --cipher-suites */
    struct log_window window;
    uint64_t counts[TLS_FAULT_COUNT];
    struct tls_refusal recent[TLS_ERRORS_RECENT_MAX]; /* the last one of each reason and hosts */
};

/* Count a failed handshake, and log it unless the rate limit is exceeded. */
void tls_errors_add(struct tls_errors *r, struct slice address, const struct tls_failure *f);
/* Append the Prometheus samples of the metric moat_tls_refused_total to out. */
void tls_errors_metrics(const struct tls_errors *r, struct buf *out);

#endif
