/* child - a program that runs beside the loop: with a connection to its standard input and output,
 * or to have its output collected.
 *
 * It has our standard error and environment. When the connection is over it has a moment to end by
 * itself; then, or when the loop ends, it is told to (SIGTERM), and a moment later it is killed. */
#ifndef MOAT_NET_IO_CHILD_H
#define MOAT_NET_IO_CHILD_H

#include "net/io/conn.h"
#include "net/io/loop.h"

#define IO_CHILD_GRACE_MS 2000u

/* argv ends with NULL; argv[0] is looked for in PATH. Unless it fails, `started` is called within
 * it, as a listener's on_accept. The program may read as slowly as it likes. */
MUST_USE enum rc io_child_start(struct io_loop *loop, const char *const *argv,
                                struct layer *(*started)(void *arg, struct io_conn *c), void *arg,
                                struct err *err);

struct io_capture;

struct io_capture_options {
    const char *const *argv; /* as above; borrowed for the call */
    uint32_t limit_ms;
    size_t output_max;
    /* The last call, never within io_capture_start. err->rc is RC_OK if the program has exited with
     * status 0 and output is complete. Otherwise output is empty. Both are borrowed for the call.
     */
    void (*done)(void *arg, struct slice output, const struct err *err);
    void *arg;
};

/* Run a program without input, and collect its standard output. A program that exceeds a limit gets
 * SIGTERM at once. NULL: it cannot be started. */
struct io_capture *io_capture_start(struct io_loop *loop, const struct io_capture_options *opt,
                                    struct err *err);
void io_capture_cancel(struct io_capture *c); /* ends it likewise; `done` is not called */

void children_close(struct io_loop *loop); /* by the loop, at its end */

#endif
