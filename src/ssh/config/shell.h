/* shell - runs the local commands in an ssh_config, such as Match exec. */
#ifndef MOAT_SSH_CONFIG_SHELL_H
#define MOAT_SSH_CONFIG_SHELL_H

#include "core/base/buf.h"
#include "core/base/err.h"

/* Return the user's shell: $SHELL, or else /bin/sh. */
const char *sshconf_shell(void);

/* Run a program without input or output and wait for it to exit. This blocks, so do not call it on
 * an event loop. argv is NULL-terminated. Fails if the program cannot be started or is killed. */
MUST_USE enum rc sshconf_run(const char *const *argv, int *status, struct err *err);

/* Append all that can be read from fd, which may be a pipe, up to SSHCONF_FILE_MAX bytes. */
MUST_USE enum rc sshconf_read_stream(int fd, const char *name, struct buf *out, struct err *err);

#endif
