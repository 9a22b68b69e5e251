/* listener - a socket that accepts connections and gives each a stack of layers.
 *
 * Limits are per listener, so that clients cannot use up what peers need. A connection beyond a
 * limit, or one for which there is no descriptor left, is accepted and closed at once, so that its
 * client knows; the log has at most one line a second about it. Before that, connections that have
 * been silent for long are closed to make room (net/io/conn_limit.h). Processes that may write to a
 * Unix socket's file may connect. The umask decides that: 022 allows this user only, 007 also the
 * group. The file of a dead server is replaced, that of a running one never. It is unlinked at
 * close if it is still ours. */
#ifndef MOAT_NET_IO_LISTENER_H
#define MOAT_NET_IO_LISTENER_H

#include "core/env/layer.h"
#include "net/io/address.h"
#include "net/io/conn.h"
#include "net/io/loop.h"
#include "net/io/share.h"

#define IO_CONNECTIONS_MAX 50000u /* of one listener */
#define IO_PER_ADDRESS_MAX 20000u /* of one IPv4 address or IPv6 /64, or of all Unix peers */

struct io_limits {
    uint32_t connections;    /* 0: off */
    uint32_t per_address;    /* 0: off */
    uint32_t write_stall_ms; /* 0: off */
};

#define IO_LIMITS_DEFAULT                                                                          \
    ((struct io_limits){IO_CONNECTIONS_MAX, IO_PER_ADDRESS_MAX, IO_WRITE_STALL_MS_MAX})

struct io_listener;

struct io_listener_options {
    struct io_address address;
    struct io_limits limits;
    bool reuse_port; /* SO_REUSEPORT: others of this user may listen there, too */
    unsigned mode;   /* of a Unix socket's file, from its first moment; 0: as the umask says */
    bool keep_stale; /* not even the file of a dead server is replaced */
    struct io_share *share; /* of the listener and its connections; NULL: none */
    void *arg;
    /* A connection: return the bottom layer of its stack, or NULL to refuse. The layer's below is
     * set for it (io_conn_below(c), if needed earlier). peer ("127.0.0.1:54321", "[::1]:5", "@" of
     * a Unix peer) lives as long as c, and c until the layer's close has been called. */
    struct layer *(*on_accept)(void *arg, struct io_conn *c, struct slice peer);
};

/* Bind the address. Connections are refused until io_listener_begin. (A Unix socket is created only
 * then.) RC_ADDR_IN_USE, RC_PERMISSION, RC_INVALID …, here and there with a sentence. */
MUST_USE enum rc io_listener_bind(struct io_loop *loop, const struct io_listener_options *opt,
                                  struct io_listener **out, struct err *err);
/* Begin to accept connections. After a failure l must still be closed. */
MUST_USE enum rc io_listener_begin(struct io_listener *l, struct err *err);

/* Both steps, for a socket that is bound already. Takes over fd in any case. opt->address only
 * names it in messages, and no file is unlinked at the end. */
MUST_USE enum rc io_listener_adopt(struct io_loop *loop, const struct io_listener_options *opt,
                                   int fd, struct io_listener **out, struct err *err);

/* Stop accepting; connections stay. l must not be used after. */
void io_listener_close(struct io_listener *l);

uint16_t io_listener_port(const struct io_listener *l); /* the real one if 0 was asked; Unix: 0 */

#endif
