/* blocking - lets a command-line client wait for network events.
 *
 * A command runs as a sequence of waits. Each wait also serves all other connections and timers on
 * the loop, so a lease, for example, is kept alive while the command waits for something else. */
#ifndef MOAT_NET_IO_BLOCKING_H
#define MOAT_NET_IO_BLOCKING_H

#include "net/io/loop.h"

#define BLOCKING_FOREVER TIMERS_NEVER
/* How long a command waits at exit to send its remaining output, if the server does not read it. */
#define BLOCKING_DRAIN_MS 100u

struct blocking_loop {
    struct io_loop *io;
    struct timers *timers; /* due times are on the clock of blocking_now_ns */
    int stop_fd;           /* calls are canceled while this descriptor is readable; -1 for none */
};

uint64_t blocking_now_ns(void); /* monotonic */
/* Return the time ms milliseconds from now. BLOCKING_FOREVER is returned unchanged. */
uint64_t blocking_deadline(uint64_t ms);

MUST_USE enum rc blocking_loop_init(struct blocking_loop *loop, struct err *err);
void blocking_loop_fini(struct blocking_loop *loop); /* all timers must have been stopped */

/* Wait until a connection or timer has an event, fd is readable, or the deadline has passed. fd may
 * be -1. Returns true if fd is readable. */
bool blocking_loop_wait(struct blocking_loop *loop, uint64_t deadline_ns, int fd);

#endif
