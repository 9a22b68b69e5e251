/* proxy_connect - the way out through a proxy, as a layer (core/env/layer.h): HTTP's CONNECT (RFC
 * 9110 9.3.6, with RFC 7617's password) or SOCKS5 (RFC 1928, with RFC 1929's). The proxy looks up
 * the name. Once it has agreed, all is passed on to a layer above. */
#ifndef MOAT_NET_STREAM_PROXY_CONNECT_H
#define MOAT_NET_STREAM_PROXY_CONNECT_H

#include "core/env/layer.h"
#include "core/text/address.h"

#define PROXY_CONNECT_RESPONSE_MAX (16u << 10) /* bytes of a proxy's answer */

struct proxy_connect_url {
    struct ssh_place place;
    bool socks;
    char user[UINT8_MAX + 1]; /* "": none */
    char password[UINT8_MAX + 1];
};

/* http:// or socks5://, then [user:password@]host[:port]; the port is 3128 or 1080 by default. */
MUST_USE enum rc proxy_connect_parse(const char *url, struct proxy_connect_url *out,
                                     struct err *err);

struct proxy_connect_options { /* copied */
    struct proxy_connect_url proxy;
    struct ssh_place to;
    void *arg;
    /* One of the two is called, once: within feed, or within close. */
    struct layer *(*opened)(void *arg); /* one that knows of no half connections */
    /* RC_PERMISSION: the proxy does not let us log in. */
    void (*failed)(void *arg, enum rc rc, const char *why);
};

struct layer *proxy_connect_new(const struct proxy_connect_options *opt);

#endif
