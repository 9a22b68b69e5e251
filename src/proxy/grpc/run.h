/* run - runs the gRPC proxy (proxy/grpc/grpcproxy.h) as a daemon, with its listeners and TLS. */
#ifndef MOAT_PROXY_GRPC_RUN_H
#define MOAT_PROXY_GRPC_RUN_H

#include "daemon/listen/listeners.h"
#include "etcd/conf/conf.h"
#include "proxy/grpc/grpcproxy.h"

#define GRPC_PROXY_BUDGET (512ull << 20) /* memory limit for data buffered in connections */

struct grpc_proxy_setup {
    enum log_level log_level;
    struct conf_notes notes;           /* messages to log once the proxy has started */
    struct conf_urls listen_urls;      /* from --listen-addr */
    struct conf_urls metrics_urls;     /* from --metrics-addr; may be empty */
    struct http_limits limits;         /* limits of each client connection */
    struct tls_config_options clients; /* TLS for the listeners */
    struct tls_options to;             /* TLS for connections to the cluster */
    struct grpcproxy_options proxy;    /* grpc_proxy_run adds the event loop, TLS and callbacks */
};

/* Run the proxy until a signal arrives, or until it detects a configuration error, such as an
 * endpoint that leads back to the proxy. */
MUST_USE enum rc grpc_proxy_run(const struct grpc_proxy_setup *setup, struct err *err);

#endif
