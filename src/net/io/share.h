/* share - limits the time that the sockets of one owner may use in each loop iteration.
 *
 * A share has two time budgets per iteration: one for events (connects, accepts, reads, writable
 * sockets) and one for flushes (emit, send, close). Work beyond a budget is queued in arrival
 * order, and continues in the next iteration after the loop has served all other sockets. A socket
 * is not polled while its event is queued. Sockets without a share are never delayed. */
#ifndef MOAT_NET_IO_SHARE_H
#define MOAT_NET_IO_SHARE_H

#define IO_SHARE_US 100u /* each budget, in microseconds; work is never interrupted */
/* Events, and flushes, that are allowed regardless of time: enough for one stream's two sockets. */
#define IO_SHARE_MIN     2u
#define IO_SHARE_ACCEPTS 8 /* connections that a listener accepts per event */

struct io_conn;
struct io_loop;
struct io_share;

struct io_share *io_share_new(struct io_loop *loop);
/* Release the owner's reference; accepts NULL. The share is freed after its last connection and
 * listener have closed. */
void io_share_drop(struct io_share *share);

/* Charge an open connection to the share from now on. A connection has at most one share. */
void io_conn_share(struct io_conn *c, struct io_share *share);

#endif
