/* fd_watch - tells when a descriptor that is no connection can be read or written: a socket that
 * carries descriptors, inotify's. It tells in each turn for as long as that is so. */
#ifndef MOAT_NET_IO_FD_WATCH_H
#define MOAT_NET_IO_FD_WATCH_H

#include "net/io/loop.h"

#define IO_READABLE 1u
#define IO_WRITABLE 2u

struct fd_watch;

/* It begins with IO_READABLE. fd stays the caller's, with the flags that it has. An error or a
 * hang-up counts as all that is waited for. NULL: fd cannot be watched, as a file cannot. */
struct fd_watch *fd_watch_new(struct io_loop *loop, int fd,
                              void (*ready)(void *arg, unsigned events), void *arg);
void fd_watch_set_events(struct fd_watch *w, unsigned events); /* 0: nothing */
/* Before fd is closed, and before the loop ends. Safe within `ready`. */
void fd_watch_free(struct fd_watch *w);

#endif
