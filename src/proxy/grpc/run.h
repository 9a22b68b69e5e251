/* run - puts a gRPC proxy (proxy/grpc/grpcproxy.h) together with listeners, TLS, a log and
 * signals, which are the server's, and runs it. */
#ifndef MOAT_PROXY_GRPC_RUN_H
#define MOAT_PROXY_GRPC_RUN_H

#include "etcd/conf/conf.h"
#include "proxy/grpc/grpcproxy.h"

#define GRPC_PROXY_BUDGET (512ull << 20) /* bytes that may wait in connections */

struct grpc_proxy_setup {
    const struct conf *conf;        /* of the side that listens */
    struct tls_options to;          /* of the other side */
    struct grpcproxy_options proxy; /* but for what exists only while it runs */
    bool strict;                    /* about who can read keys */
};

/* Until a signal ends it, or the cluster turns out to be one that must not be served. */
MUST_USE enum rc grpc_proxy_run(const struct grpc_proxy_setup *setup, struct err *err);

#endif
