/* tunneled - lets a client allow for the additional round trips of an SSH tunnel. */
#ifndef MOAT_NET_IO_TUNNELED_H
#define MOAT_NET_IO_TUNNELED_H

#include "net/io/loop.h"

/* Return true if the loop has a route (net/io/dial.h) that does more than set a source address. */
bool io_loop_is_tunneled(const struct io_loop *loop);

#endif
