/* shell - the local commands that an ssh_config names, such as Match exec. */
#ifndef MOAT_SSH_CONFIG_SHELL_H
#define MOAT_SSH_CONFIG_SHELL_H

#include "core/base/buf.h"
#include "core/base/err.h"

/* The user's shell: $SHELL, or else /bin/sh. */
const char *sshconf_shell(void);

/* Run a program without input or output, and block until it has exited: not for use on a loop. argv
 * ends with NULL. Fails if the program cannot be started or is killed. */
MUST_USE enum rc sshconf_run(const char *const *argv, int *status, struct err *err);

/* Append all that can be read from fd, which may be a pipe, up to SSHCONF_FILE_MAX bytes. */
MUST_USE enum rc sshconf_read_stream(int fd, const char *name, struct buf *out, struct err *err);

#endif
