/* source_address - makes all TCP connections of a loop come from one address of this machine. */
#ifndef MOAT_NET_IO_SOURCE_ADDRESS_H
#define MOAT_NET_IO_SOURCE_ADDRESS_H

#include "net/io/loop.h"

/* Becomes the loop's route (net/io/dial.h). The kernel still chooses the source for a target that
 * is an address of the other family, and while this machine does not have the address, as behind
 * NAT. */
void io_dial_from(struct io_loop *loop, const char *address);

#endif
