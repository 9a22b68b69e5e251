/* client_versions - counts the API versions that clients announce in the header client-api-version,
 * for etcd_server_client_requests_total. Private to this folder.
 *
 * The header is not trusted: only a few, short versions are counted apart. */
#ifndef MOAT_ETCD_RPC_CLIENT_VERSIONS_H
#define MOAT_ETCD_RPC_CLIENT_VERSIONS_H

#include "core/base/buf.h"

#define CLIENT_VERSIONS_MAX    16
#define CLIENT_VERSION_LEN_MAX 8

struct client_version {
    uint8_t text[CLIENT_VERSION_LEN_MAX];
    size_t len;
    uint64_t calls[2]; /* unary calls; streams */
};

/* {0} is empty. The first two entries count clients without a version, and versions beyond the
 * limits. */
struct client_versions {
    struct client_version v[2 + CLIENT_VERSIONS_MAX];
    size_t n; /* entries in use behind those two */
};

/* A call: the header's value, n == 0 for none. */
void client_versions_count(struct client_versions *c, struct slice version, bool stream);
/* Append the family. */
void client_versions_write(const struct client_versions *c, struct buf *out);

#endif
