/* blocking - lets a command wait for its client.
 *
 * A command is a sequence of waits. Each wait also serves all other connections and timers of the
 * loop; so a lease is kept alive while its owner waits for something else. */
#ifndef MOAT_NET_IO_BLOCKING_H
#define MOAT_NET_IO_BLOCKING_H

#include "net/io/loop.h"

#define CLIENT_FOREVER TIMERS_NEVER
/* At the end: time to send what is left, if a server does not read. */
#define CLIENT_GOODBYE_MS 100u

struct client_loop {
    struct io_loop *io;
    struct timers *timers; /* due times are client_now_ns */
    int stop_fd;           /* while it has input, calls end as canceled; -1: none */
};

uint64_t client_now_ns(void); /* monotonic */
/* The time ms from now; CLIENT_FOREVER stays unchanged. */
uint64_t client_deadline(uint64_t ms);

MUST_USE enum rc client_loop_init(struct client_loop *loop, struct err *err);
void client_loop_fini(struct client_loop *loop); /* timers must be gone */

/* Wait until something has happened (on a connection, or a timer), fd has input (-1: none), or the
 * deadline has passed. True when it is fd. */
bool client_loop_wait(struct client_loop *loop, uint64_t deadline_ns, int fd);

#endif
