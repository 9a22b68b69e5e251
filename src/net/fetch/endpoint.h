/* endpoint - parses a server address in the forms that etcd's clients accept:
 *
 * HOST:PORT, http://HOST:PORT, https://HOST:PORT, unix://PATH, unix:PATH, unixs://PATH
 *
 * Parsing never fails. As in etcd's client, a missing port is accepted, and a path after the port
 * is ignored. */
#ifndef MOAT_NET_FETCH_ENDPOINT_H
#define MOAT_NET_FETCH_ENDPOINT_H

#include "core/base/cc.h"
#include "core/base/slice.h"

struct fetch_endpoint {
    char *text; /* the original text */
    char *host; /* the host without brackets; NULL for a Unix socket */
    char *port; /* a port number, a service name or ""; NULL for a Unix socket */
    char *path; /* the path of a Unix socket; NULL for HOST:PORT */
    bool tls;   /* the scheme is https or unixs */
    /* the scheme is missing or is unix; the client's settings decide whether TLS is used */
    bool bare;
};

void fetch_endpoint_parse(struct slice text, struct fetch_endpoint *out);
struct fetch_endpoint fetch_endpoint_copy(const struct fetch_endpoint *e);
void fetch_endpoint_fini(struct fetch_endpoint *e);

/* Return HOST:PORT for a request's Host header, or "localhost" for a Unix socket. The caller frees
 * the string. */
char *fetch_endpoint_authority(const struct fetch_endpoint *e);

#endif
