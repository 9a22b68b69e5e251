/* listener - a socket that accepts connections and attaches a stack of layers to each.
 *
 * Limits apply per listener, so that clients cannot exhaust the connections that peers need. At a
 * limit, connections that have been silent for long are closed first (net/io/conn_limit.h). If that
 * does not help, or no descriptor is left, the new connection is accepted and closed at once, so
 * that the client notices. This is logged at most once per second.
 *
 * Any process with write permission on a Unix socket's file may connect. The umask decides that:
 * 022 allows only this user, and 007 also the group. A stale socket file is replaced, but never
 * that of a running server. The file is unlinked on close if it still belongs to this listener. */
#ifndef MOAT_NET_IO_LISTENER_H
#define MOAT_NET_IO_LISTENER_H

#include "core/env/layer.h"
#include "net/io/address.h"
#include "net/io/conn.h"
#include "net/io/loop.h"
#include "net/io/share.h"

#define IO_CONNECTIONS_MAX 50000u /* default limit on connections per listener */
/* Default limit on connections per IPv4 address, per IPv6 /64, or for all Unix socket peers. */
#define IO_PER_ADDRESS_MAX 20000u

struct io_limits {
    uint32_t connections;    /* 0 means no limit */
    uint32_t per_address;    /* 0 means no limit */
    uint32_t write_stall_ms; /* write timeout; 0 means none */
};

#define IO_LIMITS_DEFAULT                                                                          \
    ((struct io_limits){IO_CONNECTIONS_MAX, IO_PER_ADDRESS_MAX, IO_WRITE_STALL_MS_MAX})

struct io_listener;

struct io_listener_options {
    struct io_address address;
    struct io_limits limits;
    bool reuse_port;        /* SO_REUSEPORT: other processes of this user may bind the port too */
    unsigned mode;          /* the mode with which a Unix socket is created; 0 uses the umask */
    bool keep_stale;        /* do not replace a stale socket file */
    struct io_share *share; /* time budget for the listener and its connections, or NULL */
    void *arg;
    /* Called for each new connection. Returns the connection's bottom protocol layer, or NULL to
     * reject the connection. The listener then sets the layer's `below`; use io_conn_below(c) if it
     * is needed earlier. `peer` is the address as text ("127.0.0.1:54321", "[::1]:5", or "@" for a
     * Unix peer) and lives as long as c. c lives until the layer has been closed. */
    struct layer *(*on_accept)(void *arg, struct io_conn *c, struct slice peer);
    /* While this returns true, new connections wait in the kernel's queue. May be NULL. */
    bool (*is_busy)(void *arg);
};

/* Bind the address. Connections are refused until io_listener_begin is called; a Unix socket is
 * created only then. On failure, both functions set err and return a code such as RC_ADDR_IN_USE,
 * RC_PERMISSION or RC_INVALID. */
MUST_USE enum rc io_listener_bind(struct io_loop *loop, const struct io_listener_options *opt,
                                  struct io_listener **out, struct err *err);
/* Start accepting connections. After a failure, l must still be closed. */
MUST_USE enum rc io_listener_begin(struct io_listener *l, struct err *err);

/* Start accepting connections on a socket that is already bound. Always takes ownership of fd.
 * opt->address is used only in messages, and no file is unlinked on close. */
MUST_USE enum rc io_listener_adopt(struct io_loop *loop, const struct io_listener_options *opt,
                                   int fd, struct io_listener **out, struct err *err);

/* Stop accepting connections. Open connections are not affected. l must not be used afterwards. */
void io_listener_close(struct io_listener *l);

/* Return the bound TCP port, which the kernel chose if port 0 was requested. 0 for a Unix
 * socket. */
uint16_t io_listener_port(const struct io_listener *l);

#endif
