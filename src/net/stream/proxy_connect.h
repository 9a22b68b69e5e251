/* proxy_connect - a layer (core/env/layer.h) that asks a proxy to connect to a server.
 *
 * It speaks HTTP CONNECT (RFC 9110 9.3.6, with RFC 7617 authentication) or SOCKS5 (RFC 1928, with
 * RFC 1929 authentication). The proxy resolves the server's name. After the proxy has connected,
 * all bytes pass unchanged to and from the layer above. */
#ifndef MOAT_NET_STREAM_PROXY_CONNECT_H
#define MOAT_NET_STREAM_PROXY_CONNECT_H

#include "core/env/layer.h"
#include "core/text/address.h"

#define PROXY_CONNECT_RESPONSE_MAX (16u << 10) /* size limit of a proxy's response, in bytes */

struct proxy_connect_url {
    struct address addr;
    bool socks;
    char user[UINT8_MAX + 1]; /* "" means no authentication */
    char password[UINT8_MAX + 1];
};

/* Parse a proxy URL: http:// or socks5://, then [user:password@]host[:port]. The default port is
 * 3128 for HTTP and 1080 for SOCKS5. */
MUST_USE enum rc proxy_connect_parse(const char *url, struct proxy_connect_url *out,
                                     struct err *err);

/* Exactly one of the two callbacks is called, once. */
struct proxy_connect_callbacks {
    void *arg;
    /* Called from feed when the proxy has connected to the server. Return the protocol layer to run
     * over that connection; that layer must not depend on half-close. */
    struct layer *(*opened)(void *arg);
    /* Called from close if the proxy did not connect to the server. rc is RC_PERMISSION if proxy
     * authentication failed. */
    void (*failed)(void *arg, enum rc rc, const char *why);
};

/* Create the protocol layer that asks a proxy to connect to the SSH server `to`. The arguments are
 * copied. */
struct layer *proxy_connect_new(const struct proxy_connect_url *proxy, const struct address *to,
                                struct proxy_connect_callbacks callbacks);

/* Create the layer for an HTTPS request to authority ("host:port") through an HTTP proxy.
 * authorization is the value of Proxy-Authorization, or empty. The arguments are copied. Unlike
 * with proxy_connect_new, an interim (1xx) response is a failure, and rc is always RC_CLOSED. */
struct layer *proxy_connect_new_https(const char *authority, struct slice authorization,
                                      struct proxy_connect_callbacks callbacks);

#endif
