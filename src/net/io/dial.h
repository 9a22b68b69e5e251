/* dial - connects to a server and attaches a stack of protocol layers to the connection.
 *
 * The addresses of a name are tried as in RFC 8305 (Happy Eyeballs): in the system's order of
 * preference, alternating between IPv4 and IPv6. The next attempt starts when the previous one has
 * failed or has been pending for IO_DIAL_NEXT_MS. The first connection that succeeds is used, and
 * the other attempts are canceled.
 *
 * Exactly one of on_connect and on_fail is called, on the loop thread, never from within io_dial.
 * When the loop ends, on_fail is called with RC_CLOSED, and the caller must not dial again. */
#ifndef MOAT_NET_IO_DIAL_H
#define MOAT_NET_IO_DIAL_H

#include "core/env/layer.h"
#include "net/io/conn.h"
#include "net/io/loop.h"
#include "net/io/resolve.h"
#include "net/io/share.h"

#define IO_DIAL_NEXT_MS 250u       /* delay before the next address is tried (RFC 8305 5) */
#define IO_STALL_NEVER  UINT32_MAX /* a value of stall_ms that disables the write timeout */

struct io_dial;

struct io_dial_options { /* io_dial copies these options */
    const char *path;    /* a Unix socket, or NULL to use host and port */
    const char *host;    /* a name or an IP address; "" means the local machine */
    const char *port;    /* a number or a service name */
    /* If not NULL, connect to this IP address, and do not look up `host`. An SSH route still
     * verifies the host key that it has for `host`. */
    const char *address;
    uint32_t timeout_ms;       /* for the lookup and all attempts together; 0 means none */
    uint32_t stall_ms;         /* write timeout of the connection; 0 means 60 s */
    resolve_fn *resolve;       /* NULL means getaddrinfo */
    int family;                /* AF_INET or AF_INET6 to use only that family; 0 for both */
    bool pin_localhost;        /* resolve localhost to 127.0.0.1 and ::1 without a lookup */
    bool keepalive;            /* enable TCP keepalive */
    const char *from;          /* the source address, or NULL for any */
    bool direct;               /* connect directly, even if the loop has a struct io_route */
    struct lookup_owner owner; /* the name lookup counts against this owner's lookup limit */
    struct io_share *share;    /* time budget for the sockets, or NULL; must outlive the dial */
    void *arg;
    /* Return true if the address may be tried. Called before each attempt, possibly from within
     * io_dial. IPv4 addresses are never passed in IPv4-mapped form. If no address is allowed,
     * on_fail gets RC_PERMISSION. NULL allows all addresses. */
    bool (*allows)(void *arg, const struct io_sockaddr *at);
    /* Called when the connection is established; works like a listener's on_accept
     * (net/io/listener.h). c is NULL if the connection uses another transport (struct io_route). */
    struct layer *(*on_connect)(void *arg, struct io_conn *c, struct slice peer);
    /* Called on failure. `why` is the system's error text, such as "Connection refused", and is
     * valid only during the call. */
    void (*on_fail)(void *arg, enum rc rc, const char *why);
};

struct io_dial *io_dial(struct io_loop *loop, const struct io_dial_options *opt);
/* Return a static text if the dial waits for a name lookup or for its route, and otherwise NULL. */
const char *io_dial_delay(const struct io_dial *d);
/* Cancel a dial whose callback has not run yet. Neither callback is then called. */
void io_dial_cancel(struct io_dial *d);

/* A route replaces direct TCP connections with another transport, such as an SSH tunnel. */
struct io_route {
    /* Like io_dial, but only the address, stall_ms, arg, on_connect and on_fail apply. Returns a
     * handle for `cancel`. */
    void *(*dial)(struct io_route *r, const struct io_dial_options *opt);
    void (*cancel)(void *attempt);
    /* Called when the event loop shuts down (io_loop_drain). The transport sends its remaining data
     * and disconnects. */
    void (*drain)(struct io_route *r);
    /* Called when the loop is freed, after all dials and connections have ended. */
    void (*free)(struct io_route *r);
    const char *(*delay)(const void *attempt); /* implements io_dial_delay; may be NULL */
    /* Return true if this host is to be dialed directly. May be NULL. */
    bool (*skips)(const char *host);
    void (*note_return)(struct io_route *r, const char *host, bool restarted); /* may be NULL */
    bool replaceable; /* its attempts and connections continue after `free` */
};
/* Make all later outgoing connections of this event loop use the given transport. May be called
 * once per loop, unless the earlier route is replaceable. */
void io_dial_set_route(struct io_loop *loop, struct io_route *route);
/* Set the transport for dials to the names of outbound members (core/text/outbound.h), unless they
 * have an `address`. Without one, such a dial fails at once. The earlier route is freed, so its
 * attempts must have ended or must continue without it. `route` may be NULL. Only `dial`, `cancel`,
 * `free` and `delay` are used. */
void io_dial_set_outbound_route(struct io_loop *loop, struct io_route *route);

/* Report that a program on this host has connected to this one, and whether that program has
 * restarted. A route that pauses between its attempts at the host may then end the pause. */
void io_dial_note_return(struct io_loop *loop, const char *host, bool restarted);

void dials_close(struct io_loop *loop); /* called by the loop when it is freed */

#endif
