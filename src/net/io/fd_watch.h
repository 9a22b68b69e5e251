/* fd_watch - reports when a descriptor that is not a connection, such as inotify's or a socket for
 * passing descriptors, is readable or writable. The report repeats in each loop iteration while the
 * condition holds. */
#ifndef MOAT_NET_IO_FD_WATCH_H
#define MOAT_NET_IO_FD_WATCH_H

#include "net/io/loop.h"

#define IO_READABLE 1u
#define IO_WRITABLE 2u

struct fd_watch;

/* Start watching fd for IO_READABLE. The caller still owns fd, and its flags are not changed. An
 * error or hang-up is reported as all of the watched events. Returns NULL if fd cannot be polled,
 * as with a regular file. */
struct fd_watch *fd_watch_new(struct io_loop *loop, int fd,
                              void (*ready)(void *arg, unsigned events), void *arg);
void fd_watch_set_events(struct fd_watch *w, unsigned events); /* 0 suspends the watch */
/* Free the watch before closing fd and before the loop ends. May be called from `ready`. */
void fd_watch_free(struct fd_watch *w);

#endif
