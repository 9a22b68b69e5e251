/* blocking - lets a command wait for its client.
 *
 * A command is a sequence of waits. Each wait also serves all other connections and timers of the
 * loop; so a lease is kept alive while its owner waits for something else. */
#ifndef MOAT_NET_IO_BLOCKING_H
#define MOAT_NET_IO_BLOCKING_H

#include "net/io/loop.h"

#define BLOCKING_FOREVER TIMERS_NEVER
/* At the end: time to send what is left, if a server does not read. */
#define BLOCKING_DRAIN_MS 100u

struct blocking_loop {
    struct io_loop *io;
    struct timers *timers; /* due times are blocking_now_ns */
    int stop_fd;           /* while it has input, calls end as canceled; -1: none */
};

uint64_t blocking_now_ns(void); /* monotonic */
/* The time ms from now; BLOCKING_FOREVER stays unchanged. */
uint64_t blocking_deadline(uint64_t ms);

MUST_USE enum rc blocking_loop_init(struct blocking_loop *loop, struct err *err);
void blocking_loop_fini(struct blocking_loop *loop); /* timers must be gone */

/* Wait until something has happened (on a connection, or a timer), fd has input (-1: none), or the
 * deadline has passed. True when it is fd. */
bool blocking_loop_wait(struct blocking_loop *loop, uint64_t deadline_ns, int fd);

#endif
