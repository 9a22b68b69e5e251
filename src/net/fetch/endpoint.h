/* endpoint - where a server listens, as etcd's clients write it.
 *
 *     HOST:PORT  http://HOST:PORT  https://HOST:PORT  unix://PATH  unix:PATH  unixs://PATH
 *
 * Like etcd's client, a missing port is accepted here (connecting then fails), and a path after the
 * port is ignored. */
#ifndef MOAT_NET_FETCH_ENDPOINT_H
#define MOAT_NET_FETCH_ENDPOINT_H

#include "core/base/cc.h"
#include "core/base/slice.h"

struct fetch_endpoint {
    char *text; /* as it was given */
    char *host; /* without brackets; NULL for a socket */
    char *port; /* a number or a service's name; NULL for a socket */
    char *path; /* of the socket; NULL for HOST:PORT */
    bool tls;   /* https or unixs */
    bool bare;  /* has no scheme, or unix: uses TLS if the client was told to */
};

void fetch_endpoint_parse(struct slice text, struct fetch_endpoint *out);
struct fetch_endpoint fetch_endpoint_copy(const struct fetch_endpoint *e);
void fetch_endpoint_fini(struct fetch_endpoint *e);

/* HOST:PORT for a request's :authority; "localhost" for a socket. The caller frees it. */
char *fetch_endpoint_authority(const struct fetch_endpoint *e);

#endif
