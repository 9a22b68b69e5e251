/* child - runs a child process from the event loop, either with a connection to its standard input
 * and output, or to capture its output.
 *
 * The child inherits standard error and the environment. After its connection has closed, the child
 * has a grace period to exit. Then, or when the loop ends, it gets SIGTERM, and after another grace
 * period SIGKILL. */
#ifndef MOAT_NET_IO_CHILD_H
#define MOAT_NET_IO_CHILD_H

#include "net/io/conn.h"
#include "net/io/loop.h"

#define IO_CHILD_GRACE_MS 2000u

/* Start a program with a connection to its standard input and output. argv ends with NULL, and
 * argv[0] is searched in PATH. On success, `started` is called before this function returns, and
 * works like a listener's on_accept. Writes to the program never time out. */
MUST_USE enum rc io_child_start(struct io_loop *loop, const char *const *argv,
                                struct layer *(*started)(void *arg, struct io_conn *c), void *arg,
                                struct err *err);

struct io_capture;

struct io_capture_options {
    const char *const *argv; /* as for io_child_start; not kept after the call */
    uint32_t limit_ms;
    size_t output_max;
    /* Called once, never from within io_capture_start. err->rc is RC_OK if the program exited with
     * status 0 and the output is complete; otherwise output is empty. The arguments are valid only
     * during the call. */
    void (*done)(void *arg, struct slice output, const struct err *err);
    void *arg;
};

/* Run a program without input and capture its standard output. A program that exceeds the time or
 * size limit gets SIGTERM at once. Returns NULL if the program cannot be started. */
struct io_capture *io_capture_start(struct io_loop *loop, const struct io_capture_options *opt,
                                    struct err *err);
/* Terminate the program without calling `done`. */
void io_capture_cancel(struct io_capture *c);

void children_close(struct io_loop *loop); /* called by the loop when it is freed */

#endif
