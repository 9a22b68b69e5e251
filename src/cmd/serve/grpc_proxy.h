/* grpc_proxy - the command `moat grpc-proxy start`, which also runs as `etcd grpc-proxy start`. */
#ifndef MOAT_CMD_SERVE_GRPC_PROXY_H
#define MOAT_CMD_SERVE_GRPC_PROXY_H

#include "core/cli/cli.h"

#define GRPC_PROXY_FLAG_COUNT 41
extern const struct flag grpc_proxy_flags[GRPC_PROXY_FLAG_COUNT];
extern const char grpc_proxy_about[];

int moat_grpc_proxy(struct cli *cli);

#endif
