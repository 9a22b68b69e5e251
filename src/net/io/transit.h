/* transit - ask the kernel how far the bytes of a connection have got (core/env/transit.h). */
#ifndef MOAT_NET_IO_TRANSIT_H
#define MOAT_NET_IO_TRANSIT_H

#include "core/env/transit.h"

struct io_conn;

/* On a Unix socket only `unacked` is set: it is about what the reader has not read yet. */
struct transit io_conn_transit(const struct io_conn *c);

#endif
