/* client_versions - counts the API versions that clients send in the header client-api-version, for
 * etcd_server_client_requests_total. Private to this folder.
 *
 * The header is untrusted input, so only a few short versions get their own counter. */
#ifndef MOAT_ETCD_RPC_CLIENT_VERSIONS_H
#define MOAT_ETCD_RPC_CLIENT_VERSIONS_H

#include "core/base/buf.h"

#define CLIENT_VERSIONS_MAX    16
#define CLIENT_VERSION_LEN_MAX 8

struct client_version {
    uint8_t text[CLIENT_VERSION_LEN_MAX];
    size_t len;
    uint64_t calls[2]; /* index 0: unary calls; index 1: streams */
};

/* Call counters by client API version; a zeroed struct is empty. Entry 0 counts clients that send
 * no version. Entry 1 counts versions that are too long or do not fit in the table. */
struct client_versions {
    struct client_version v[2 + CLIENT_VERSIONS_MAX];
    size_t n; /* number of entries in use after the first two */
};

/* Count one call. version is the header's value, and is empty if the header is missing. */
void client_versions_count(struct client_versions *c, struct slice version, bool stream);
/* Append the counters in the Prometheus text format. */
void client_versions_write(const struct client_versions *c, struct buf *out);

#endif
