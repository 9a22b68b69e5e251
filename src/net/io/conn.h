/* conn - a connected socket with a stack of layers on it (core/env/layer.h).
 *
 * Reading: into one buffer that all connections of a loop share, at most IO_READS_PER_TURN times
 * per turn. Sending: at the end of a turn, emit into a shared buffer, one send; what the kernel
 * does not take is kept in a buffer of the connection's own until it does, and emit is not called
 * meanwhile. So an idle connection owns no buffer, and a slow reader costs at most one emit.
 *
 * A connection can be paced (io_conn_pace): what was sent takes as long as its share of a second,
 * and until then emit is not called. So the bytes wait where they are made, not in a queue.
 *
 * Ways to end, each calls the layer's close once, never within feed or emit:
 *   finish, or feed's error   emit until it gives none, then close(RC_OK, or feed's code); our end
 *                             is shut and what the peer still sends is discarded for a moment, as
 *                             closing at once would reset the connection and lose our last bytes
 *   the peer's end            emit likewise, then close(RC_END)
 *   both ends, one by one     if the layer knows of half a connection (ended): close(RC_END)
 *   a socket error            close(RC_CLOSED, RC_TIMEOUT, …)
 *   no progress in sending    close(RC_TIMEOUT)
 *
 * A connection without a limit on stalls is a tunnel's, and patient in the other direction, too:
 * its layer is fed all that came before a socket error, however long it pauses. What it emits
 * meanwhile is dropped. */
#ifndef MOAT_NET_IO_CONN_H
#define MOAT_NET_IO_CONN_H

#include "core/base/slice.h"
#include "core/env/layer.h"
#include "net/io/address.h"

#define IO_READ_MAX       (64u << 10)  /* bytes of one recv */
#define IO_READS_PER_TURN 2            /* of one connection; then others have their turn */
#define IO_EMIT_MAX       (256u << 10) /* bytes asked of one emit … */
#define IO_EMIT_MIN       (16u << 10)  /* … and of a peer that takes little */
#define IO_LINGER_MS      1000u        /* how long input is discarded after our end */
#define IO_PACE_LATE_MS   50u          /* so much of its time a paced connection may use later */

#define IO_WRITE_STALL_MS_MAX 60000u /* a peer that takes no byte for so long is cut off */

struct io_conn;
struct io_loop;

/* Put a layer on a stream socket that is connected already; its peer may read as slowly as it
 * likes. Takes over fd in any case. NULL: it cannot be watched, and the layer is still the
 * caller's. */
struct io_conn *io_conn_adopt(struct io_loop *loop, int fd, struct layer *layer);
/* Within the feed of the current layer: next takes its place. The old layer is not called again,
 * not even to close. */
void io_conn_replace_layer(struct io_conn *c, struct layer *next);
/* End it with its next flush, whether or not the peer reads; what is under way is lost. That is in
 * this turn, unless it has a share (net/io/share.h). The layer's close says RC_CANCELED. Safe
 * within any of the layer's calls. */
void io_conn_abort(struct io_conn *c);

/* Its two ends, for io_sockaddr_host and io_sockaddr_port; AF_UNSPEC if it has broken already. */
struct io_sockaddr io_conn_local(const struct io_conn *c);
struct io_sockaddr io_conn_remote(const struct io_conn *c);
int io_conn_fd(const struct io_conn *c); /* for socket options */

struct layer_below *io_conn_below(struct io_conn *c);
struct slice io_conn_peer(const struct io_conn *c);
/* Send at most so many bytes a second from now on, in pieces of IO_EMIT_MIN; 0: any number. */
void io_conn_pace(struct io_conn *c, uint64_t bytes_per_s);

/* The inverse of io_conn_below, for a layer that is known to stand on a socket. */
struct io_conn *io_conn_of(struct layer_below *b);

#endif
