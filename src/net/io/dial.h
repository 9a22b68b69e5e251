/* dial - connects to a server, and gives the connection its stack of layers.
 *
 * A name's addresses are tried as in RFC 8305 ("happy eyeballs"): alternating between the families,
 * in the system's order of preference. The next one is tried when one has failed, or has not
 * answered for IO_DIAL_NEXT_MS. The first connection is used, the other attempts are dropped.
 *
 * Either on_connect or on_fail is called, once, on the loop, never within io_dial. When the loop
 * ends it is on_fail with RC_CLOSED; do not dial again then. */
#ifndef MOAT_NET_IO_DIAL_H
#define MOAT_NET_IO_DIAL_H

#include "core/env/layer.h"
#include "net/io/conn.h"
#include "net/io/loop.h"
#include "net/io/resolve.h"
#include "net/io/share.h"

#define IO_DIAL_NEXT_MS 250u       /* RFC 8305 5 */
#define IO_STALL_NEVER  UINT32_MAX /* for stall_ms */

struct io_dial;

struct io_dial_options { /* copied */
    const char *path;    /* of a Unix socket; NULL: host and port */
    const char *host;    /* a name or an address; "": this machine */
    const char *port;    /* a number, or a service's name */
    uint32_t timeout_ms; /* for all of it; 0: none */
    uint32_t stall_ms;   /* a server that then takes no byte for so long is cut off; 0: 60 s */
    resolve_fn *resolve; /* NULL: getaddrinfo */
    int family;          /* AF_INET or AF_INET6: no address of the other; 0: both */
    bool pin_localhost;  /* that name is 127.0.0.1 and ::1, whatever name services say */
    bool keepalive;      /* TCP's own */
    const char *from;    /* the address of this machine to connect from; NULL: any */
    bool direct;         /* not by the loop's route */
    struct lookup_owner owner; /* who is charged for looking up the name */
    struct io_share *share;    /* of its sockets; must outlive the dial; NULL: none */
    void *arg;
    /* Asked right before each address is tried, perhaps within io_dial. An IPv4 address comes as
     * such, never mapped into IPv6. If none is allowed, on_fail says RC_PERMISSION. NULL: all. */
    bool (*allows)(void *arg, const struct io_sockaddr *at);
    /* Connected: as a listener's on_accept (net/io/listener.h). c is NULL if it went by a route. */
    struct layer *(*on_connect)(void *arg, struct io_conn *c, struct slice peer);
    /* why is the system's word for it ("Connection refused"), and lives as long as the call. */
    void (*on_fail)(void *arg, enum rc rc, const char *why);
};

struct io_dial *io_dial(struct io_loop *loop, const struct io_dial_options *opt);
bool io_dial_is_looking_up(const struct io_dial *d); /* the host's addresses are not known yet */
void io_dial_cancel(struct io_dial *d); /* before either callback; then neither is called */

/* Another way to servers than this machine's sockets, such as through an SSH host. */
struct io_route {
    /* As io_dial, of whose options the place, arg and the last two count. Returns the attempt. */
    void *(*dial)(struct io_route *r, const struct io_dial_options *opt);
    void (*cancel)(void *attempt);
    /* The loop is being drained: send what is left, and hang up. */
    void (*drain)(struct io_route *r);
    /* The loop ends; it has neither dials nor connections any more. */
    void (*free)(struct io_route *r);
};
/* From now on the loop's dials go this way. Once for a loop. */
void io_dial_set_route(struct io_loop *loop, struct io_route *route);

void dials_close(struct io_loop *loop); /* by the loop, at its end */

#endif
