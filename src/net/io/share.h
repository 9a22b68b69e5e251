/* share - a time budget that limits how long a group of sockets may occupy each iteration of the
 * event loop.
 *
 * A share has two time budgets per iteration: one for events (connects, accepts, reads, writable
 * sockets) and one for flushes (emit, send, close). Work beyond a budget is queued in arrival
 * order, and continues in the next iteration after the loop has served all other sockets. A socket
 * is not polled while its event is queued. Sockets without a share are never delayed. */
#ifndef MOAT_NET_IO_SHARE_H
#define MOAT_NET_IO_SHARE_H

/* length of each time budget, in microseconds; work in progress is never interrupted */
#define IO_SHARE_US 100u
/* Number of socket events, and of flushes, that a share may run in each loop iteration even if its
 * time is used up. This is enough for the two sockets of one forwarded connection. */
#define IO_SHARE_MIN     2u
#define IO_SHARE_ACCEPTS 8 /* connections that a listener accepts per event */

struct io_conn;
struct io_loop;
struct io_share;

struct io_share *io_share_new(struct io_loop *loop);
/* Release the creator's reference to a time budget; accepts NULL. The budget is freed after its
 * last connection and listener have closed. */
void io_share_drop(struct io_share *share);

/* From now on, count an open connection's work against this time budget. A connection has at most
 * one budget. */
void io_conn_share(struct io_conn *c, struct io_share *share);

#endif
