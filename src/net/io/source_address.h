/* source_address - binds all outgoing TCP connections of a loop to one local address. */
#ifndef MOAT_NET_IO_SOURCE_ADDRESS_H
#define MOAT_NET_IO_SOURCE_ADDRESS_H

#include "net/io/loop.h"

/* Install a route (net/io/dial.h) that connects from this address. The kernel still chooses the
 * source address if the target is an IP address of the other family, or while the machine does not
 * have the address, as behind NAT. */
void io_dial_from(struct io_loop *loop, const char *address);

#endif
