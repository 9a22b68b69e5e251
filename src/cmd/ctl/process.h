/* process - starts child processes for etcdctl's commands, and catches signals. */
#ifndef MOAT_CMD_CTL_PROCESS_H
#define MOAT_CMD_CTL_PROCESS_H

#include "core/base/err.h"

#include <stdbool.h>
#include <sys/types.h>

/* Start a program with additional environment variables (a NULL-terminated list of "K=V"). If input
 * is false, its standard input is /dev/null. The caller must wait for the process. On failure, err
 * has Go's message. */
MUST_USE enum rc ctl_spawn(char *const *argv, char *const *more, bool input, pid_t *pid,
                           struct err *err);

/* Return a descriptor that becomes readable when one of the given signals arrives. From now on, the
 * signals have no other effect. */
int ctl_signals_fd(const int *numbers, size_t n);

#endif
