/* splice_kernel - moves bulk data between two connections inside the kernel, with splice(2).
 *
 * Use it for two connections whose layers only relay bytes to each other. After a large read, the
 * following bytes go through a pipe directly to the other socket, provided that socket has no
 * pending output. Neither layer sees those bytes. Bytes that the other socket does not accept at
 * once are fed to the layer as usual, so the layers remain responsible for ordering, backpressure
 * and closing. Small messages are copied, which is cheaper. */
#ifndef MOAT_NET_IO_SPLICE_KERNEL_H
#define MOAT_NET_IO_SPLICE_KERNEL_H

#include "net/io/conn.h"

#define IO_SPLICE_MIN (32u << 10) /* a read of this many bytes starts splicing */
/* Maximum bytes per splice(2) call. A protocol layer may still receive this many bytes after it has
 * paused reading. */
#define IO_SPLICE_MAX (512u << 10)

/* The pipe for splicing. It is empty between uses, so all connections of a loop can share it. */
struct io_pipe {
    int fds[2]; /* -1 if there is no pipe; all data is then copied */
};

void io_pipe_open(struct io_pipe *p);
void io_pipe_close(struct io_pipe *p);

/* Enable splicing in both directions until either connection closes. The pipe must outlive both. */
void io_splice_between(struct io_conn *a, struct io_conn *b, const struct io_pipe *p);

#endif
