/* process - programs that etcdctl runs, and signals. */
#ifndef MOAT_CMD_CTL_PROCESS_H
#define MOAT_CMD_CTL_PROCESS_H

#include "core/base/err.h"

#include <stdbool.h>
#include <sys/types.h>

/* Start a program with additional variables ("K=V", NULL at the end); without input it reads from
 * /dev/null. The caller waits for its end. On failure err has Go's sentence. */
MUST_USE enum rc ctl_spawn(char *const *argv, char *const *more, bool input, pid_t *pid,
                           struct err *err);

/* From now on these signals have no effect but to make the descriptor readable. */
int ctl_signals_fd(const int *numbers, size_t n);

#endif
