/* listeners - all the sockets a server accepts connections on, as its configuration says. URLs with
 * the same address share a socket; if that cannot be, the start is refused with both names. */
#ifndef MOAT_DAEMON_LISTEN_LISTENERS_H
#define MOAT_DAEMON_LISTEN_LISTENERS_H

#include "daemon/listen/tls_config.h"
#include "etcd/conf/conf.h"
#include "net/io/listener.h"

/* What a socket's connections are for. */
enum listeners_role {
    LISTENERS_PEER,
    LISTENERS_METRICS,
    LISTENERS_CLIENT_HTTP, /* --listen-client-http-urls: what is not gRPC */
    LISTENERS_CLIENT,
    LISTENERS_ROLE_COUNT
};

struct listening {
    struct io_listener *listener;
    enum listeners_role role;
    struct io_address address; /* its port is the real one */
    struct secure *secure;     /* NULL: it speaks plaintext */
    bool mixed;                /* it speaks plaintext as well as TLS */
    bool local;                /* on loopback, or a Unix socket */
    listen_serve_fn *serve;
    void *arg;
};

struct listeners {
    struct listening *v;
    size_t n;
};

#define LISTENERS_URL_MAX 300

struct listeners_options {
    struct io_loop *loop;
    const struct conf *conf;
    struct secure *clients; /* TLS of client URLs, … */
    struct secure *peers;   /* … and of the peers' */
    listen_serve_fn *serve[LISTENERS_ROLE_COUNT];
    void *arg;
};

/* Bind all addresses. After a failure call listeners_close, too. */
MUST_USE enum rc listeners_open(struct listeners *l, const struct listeners_options *opt,
                                struct err *err);
/* Begin to accept connections. After a failure call listeners_close, too. */
MUST_USE enum rc listeners_begin(struct listeners *l, struct err *err);
/* Write the listener's URL. to_connect: one that works from this machine, even if the address is a
 * wildcard. */
void listeners_url(const struct listening *at, bool to_connect, char out[LISTENERS_URL_MAX]);
void listeners_close(struct listeners *l);

#endif
