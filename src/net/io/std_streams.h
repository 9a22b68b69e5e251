/* std_streams - a layer on standard input and output, as on a connection (net/io/conn.h), whatever
 * they are: pipes, sockets, terminals, files.
 *
 * Other processes may have the same files open, so their flags are changed only for the length of
 * one read or write. The end of the input is the peer's half-close. The layer's own, or its close,
 * ends the output for its reader; /dev/null takes its place. A reader may take any time. */
#ifndef MOAT_NET_IO_STD_STREAMS_H
#define MOAT_NET_IO_STD_STREAMS_H

#include "core/env/layer.h"
#include "net/io/loop.h"

/* One at a time. The layer is closed when all is written, when nobody reads any more (RC_CLOSED),
 * or with the loop's connections. Without `input` it is as if that were /dev/null. */
void io_stdio_start(struct io_loop *loop, struct layer *layer, bool input);

void stdio_close(struct io_loop *loop); /* by the loop, at its end */

#endif
