/* run - runs the TCP gateway (proxy/tcp/gateway.h): finds its endpoints, and serves until a
 * signal ends it. The log goes to standard error, as JSON. */
#ifndef MOAT_PROXY_TCP_RUN_H
#define MOAT_PROXY_TCP_RUN_H

#include "core/base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GATEWAY_RETRY_S 300u /* for a retry delay of 0, as in etcd */

struct gateway_flags {
    const char *listen;     /* HOST:PORT */
    char *const *endpoints; /* HOST:PORT, or URLs; beside a domain they are the last resort */
    size_t endpoint_count;
    const char *domain; /* "": no SRV records are asked for */
    const char *service;
    const char *ca;
    bool insecure; /* take what the records say without a certificate */
    int64_t retry_ns;
};

/* err begins with etcd's words, where etcd refuses too. */
MUST_USE enum rc gateway_run(const struct gateway_flags *flags, struct err *err);

#endif
