/* child - a connection to the standard input and output of a program that is started for it.
 *
 * It has our standard error and environment. When the connection is over it has a moment to end by
 * itself; then, or when the loop ends, it is told to (SIGTERM), and a moment later it is killed. */
#ifndef MOAT_IO_CHILD_H
#define MOAT_IO_CHILD_H

#include "io/conn.h"
#include "io/loop.h"

#define IO_CHILD_GRACE_MS 2000u

/* argv ends with NULL; argv[0] is looked for in PATH. Unless it fails, `started` is called within
 * it, as a listener's on_accept. The program may read as slowly as it likes. */
MUST_USE enum rc io_child_start(struct io_loop *loop, const char *const *argv,
                                struct layer *(*started)(void *arg, struct io_conn *c), void *arg,
                                struct err *err);

void children_close(struct io_loop *loop); /* by the loop, at its end */

#endif
