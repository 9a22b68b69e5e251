/* conn - a connected socket with a stack of layers on it (core/env/layer.h).
 *
 * All connections of a loop read into one shared buffer, each at most IO_READS_PER_TURN times per
 * loop iteration. At the end of an iteration, each connection emits into a shared buffer and sends
 * once. Bytes that the kernel does not accept are kept in a buffer of the connection, and emit is
 * not called until they are sent. An idle connection therefore has no buffer, and a slow reader
 * holds at most the output of one emit.
 *
 * The layer's close is called once, never from within feed or emit:
 * - After finish or an error from feed, the remaining output is emitted, and close gets RC_OK or
 * feed's error. The socket is then half-closed and input is discarded for a moment, because an
 * immediate close would reset the connection and lose the last bytes sent.
 * - When the peer closes, the remaining output is emitted, and close gets RC_END. If the layer
 * supports half-close (`ended`), that happens after both halves have closed.
 * - After a socket error, close gets the error, such as RC_CLOSED or RC_TIMEOUT.
 * - If sending makes no progress for too long, close gets RC_TIMEOUT.
 *
 * A connection without a write timeout belongs to a tunnel. Its layer is fed all data that arrived
 * before a socket error, however long the layer pauses. Output emitted after the error is
 * dropped. */
#ifndef MOAT_NET_IO_CONN_H
#define MOAT_NET_IO_CONN_H

#include "core/base/slice.h"
#include "core/env/layer.h"
#include "net/io/address.h"

#define IO_READ_MAX       (64u << 10)  /* maximum bytes per ordinary recv */
#define IO_READS_PER_TURN 2            /* reads per connection in one loop iteration */
#define IO_BULK_READ_MAX  (256u << 10) /* see io_conn_read_in_bulk */
#define IO_EMIT_MAX       (256u << 10) /* bytes requested from a protocol layer at a time */
#define IO_EMIT_MIN       (16u << 10)  /* used instead of IO_EMIT_MAX if the peer reads slowly */
#define IO_LINGER_MS      1000u /* how long input is discarded after closing the sending half */

/* A connection is closed if the peer accepts no data for this long. */
#define IO_WRITE_STALL_MS_MAX 60000u

struct io_conn;
struct io_loop;

/* Attach a protocol layer to a connected stream socket, without a write timeout. Always takes
 * ownership of fd. Returns NULL if fd cannot be polled; the caller then still owns the layer. */
struct io_conn *io_conn_adopt(struct io_loop *loop, int fd, struct layer *layer);
/* Replace the connection's protocol layer with next. Call this from the current layer's feed
 * function. No function of the old layer is called again, not even its close function. */
void io_conn_replace_layer(struct io_conn *c, struct layer *next);
/* Close the connection at its next flush, and discard any unsent data. The flush is in this loop
 * iteration, unless a time budget (net/io/share.h) defers it. The protocol layer is closed with
 * RC_CANCELED. May be called from any callback of that layer. */
void io_conn_abort(struct io_conn *c);

/* Return the local or the remote address. The family is AF_UNSPEC if the connection is broken. */
struct io_sockaddr io_conn_local(const struct io_conn *c);
struct io_sockaddr io_conn_remote(const struct io_conn *c);
int io_conn_fd(const struct io_conn *c); /* for socket options */
/* Limit the bytes that wait unsent in the kernel, where later messages cannot overtake them. */
void io_conn_limit_unsent(struct io_conn *c, uint32_t bytes);
/* Retransmit at least once per second, so that data arrives soon after an outage. Use it only for a
 * direction with little data. It has no effect before Linux 6.15. */
void io_conn_limit_backoff(struct io_conn *c);
/* Read up to this many bytes, at most IO_BULK_READ_MAX, once per loop iteration. Linux sizes the
 * receive buffer by the bytes that are read per round trip, so small reads throttle a fast sender
 * nearby. */
void io_conn_read_in_bulk(struct io_conn *c, uint32_t bytes);

struct layer_below *io_conn_below(struct io_conn *c);
struct slice io_conn_peer(const struct io_conn *c);

/* Return the connection for a struct layer_below; the inverse of io_conn_below. The protocol layer
 * must be directly above a socket. */
struct io_conn *io_conn_of(struct layer_below *b);

#endif
