/* std_streams - runs a layer on standard input and output as if they were a connection
 * (net/io/conn.h). They may be pipes, sockets, terminals or files.
 *
 * Other processes may share these open files, so their flags are changed only for the duration of
 * one read or write. End of input is treated as the peer's half-close. When the layer half-closes
 * or closes, standard output is replaced with /dev/null, so that its reader sees end of file.
 * Writes never time out. */
#ifndef MOAT_NET_IO_STD_STREAMS_H
#define MOAT_NET_IO_STD_STREAMS_H

#include "core/env/layer.h"
#include "net/io/loop.h"

/* Attach a protocol layer to standard input and output; only one layer can be attached at a time.
 * The layer is closed when all output is written, when standard output's reader has gone
 * (RC_CLOSED), or together with the loop's connections. If `input` is false, standard input is
 * treated as empty. */
void io_stdio_start(struct io_loop *loop, struct layer *layer, bool input);

void stdio_close(struct io_loop *loop); /* called by the loop when it is freed */

#endif
