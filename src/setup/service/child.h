/* child - runs a server as a child process: the foreground kind of service.h.
 *
 * The child executes the program again, so nothing of this process's memory, such as the CA's key,
 * reaches the server. It stops when this process ends, for whatever reason. There is at most one
 * child, because signals belong to the whole process. */
#ifndef MOAT_SETUP_SERVICE_CHILD_H
#define MOAT_SETUP_SERVICE_CHILD_H

#include "setup/service/service.h"

/* Handle the signals that end a process, which the kernel would ignore for process 1. If the server
 * is running, it is stopped, and the process exits with its exit status. */
void child_catch_signals(void);

/* Start the server, and wait until it serves. Returns RC_IO if it exits instead. */
MUST_USE enum rc child_start(const struct service *v);
/* Return whether the server is running. As process 1, also reap the orphans that have exited. */
bool child_is_running(void);
/* Stop the server if it is running, and wait for it. */
void child_stop(void);
/* Return the exit status of the last server, as a shell would report it. */
int child_exit_status(void);

#endif
