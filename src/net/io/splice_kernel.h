/* splice_kernel - moves bulk from one connection to another inside the kernel (splice(2)).
 *
 * For two connections whose layers only pass each other's bytes on. After a large read the next
 * bytes go through a pipe straight to the other socket, if nothing waits to be sent there; neither
 * layer sees them. What that socket does not take at once is fed as usual. So order, back pressure
 * and ends stay the layers' matter. Small messages are cheaper to copy, and are. */
#ifndef MOAT_NET_IO_SPLICE_KERNEL_H
#define MOAT_NET_IO_SPLICE_KERNEL_H

#include "net/io/conn.h"

#define IO_SPLICE_MIN (32u << 10)  /* bytes of a read that begins it */
#define IO_SPLICE_MAX (512u << 10) /* bytes at once; so much may be fed beyond a pause */

/* Empty between two uses, so all connections of a loop share one. */
struct io_pipe {
    int fds[2]; /* -1: there is none, and all is copied */
};

void io_pipe_open(struct io_pipe *p);
void io_pipe_close(struct io_pipe *p);

/* In both directions, until either is closed. The pipe outlives them. */
void io_splice_between(struct io_conn *a, struct io_conn *b, const struct io_pipe *p);

#endif
