/* share - the part of each turn of the loop that the sockets of one owner have together.
 *
 * A share has two budgets in each turn: one for events (connects, accepts, reads, writable
 * sockets) and one for flushes (emit and send, closes). Work beyond a budget waits, first come
 * first served, and continues in the next turn, after the loop has served all other sockets. A
 * socket is not polled while its event waits. Sockets without a share never wait. */
#ifndef MOAT_NET_IO_SHARE_H
#define MOAT_NET_IO_SHARE_H

#define IO_SHARE_US      100u /* of each budget; work that has begun is always finished */
#define IO_SHARE_MIN     2u /* events, and flushes, however long they take: one stream's sockets */
#define IO_SHARE_ACCEPTS 8  /* connections that one event of a listener accepts */

struct io_conn;
struct io_loop;
struct io_share;

struct io_share *io_share_new(struct io_loop *loop);
/* Takes NULL. The share is freed when its last connection and listener have closed, too. */
void io_share_drop(struct io_share *share);

/* Charge an open connection to the share from now on. A connection has at most one share. */
void io_conn_share(struct io_conn *c, struct io_share *share);

#endif
