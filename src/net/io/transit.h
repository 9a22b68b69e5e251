/* transit - asks the kernel about a connection's data in flight (core/env/transit.h). */
#ifndef MOAT_NET_IO_TRANSIT_H
#define MOAT_NET_IO_TRANSIT_H

#include "core/env/transit.h"

struct io_conn;

/* Return the state of the data in flight. For a Unix socket only `unacked` is set, to approximately
 * the bytes that the peer has not read. */
struct transit io_conn_transit(const struct io_conn *c);
/* Send the TCP acknowledgement that the kernel is delaying, if there is one. */
void io_conn_acknowledge(const struct io_conn *c);

#endif
