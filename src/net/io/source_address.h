/* source_address - binds all outgoing TCP connections of a loop to one local address. */
#ifndef MOAT_NET_IO_SOURCE_ADDRESS_H
#define MOAT_NET_IO_SOURCE_ADDRESS_H

#include "net/io/loop.h"

/* Make the loop's outgoing connections use this source address (through a struct io_route). The
 * kernel still chooses the source address in two cases: if the target is an IP address of the other
 * family, and while the machine does not have the given address, as behind NAT. */
void io_dial_from(struct io_loop *loop, const char *address);

#endif
