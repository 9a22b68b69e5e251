/* run - runs the TCP gateway (proxy/tcp/gateway.h): finds its endpoints and serves until a signal
 * arrives. The log is written to standard error as JSON. */
#ifndef MOAT_PROXY_TCP_RUN_H
#define MOAT_PROXY_TCP_RUN_H

#include "core/base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GATEWAY_RETRY_S 300u /* retry delay used when 0 is given, as in etcd */

struct gateway_flags {
    const char *listen; /* HOST:PORT */
    /* Endpoints, as HOST:PORT or URLs. If a domain is given, these endpoints are only the
     * fallback. */
    char *const *endpoints;
    size_t endpoint_count;
    const char *domain; /* domain for the SRV lookup, or "" for none */
    const char *service;
    const char *ca;
    bool insecure; /* trust the SRV records without checking certificates */
    int64_t retry_ns;
    bool health_checks;
};

/* Run the gateway. For errors that etcd also reports, the message in err begins with etcd's
 * wording. */
MUST_USE enum rc gateway_run(const struct gateway_flags *flags, struct err *err);

#endif
