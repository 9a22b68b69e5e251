#include "ssh/config/shell.h"

#include "core/os/process.h"
#include "ssh/config/files.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define PIECE (16u << 10)

const char *sshconf_shell(void)
{
    const char *shell = getenv("SHELL"); /* NOLINT(concurrency-mt-unsafe): no setenv calls */
    return shell && *shell ? shell : "/bin/sh";
}

enum rc sshconf_run(const char *const *argv, int *status, struct err *err)
{
    const struct process_options opt = {argv, argv[0], .fds = {-1, -1, STDERR_FILENO}};
    pid_t pid = 0;
    int errnum = process_spawn(&opt, &pid);
    if (errnum)
        return err_set(err, rc_of_errno(errnum), "cannot run %s: %s", argv[0],
                       strerrordesc_np(errnum));
    int how = process_wait(pid);
    if (!WIFEXITED(how))
        return err_set(err, RC_CANCELED, "%s exited abnormally", argv[0]);
    *status = WEXITSTATUS(how);
    return RC_OK;
}

enum rc sshconf_read_stream(int fd, const char *name, struct buf *out, struct err *err)
{
    while (out->n <= SSHCONF_FILE_MAX) {
        buf_reserve(out, PIECE);
        ssize_t n = read(fd, out->p + out->n, PIECE);
        if (n == 0)
            return RC_OK;
        if (n > 0)
            out->n += (size_t)n;
        else if (errno != EINTR)
            return err_set(err, rc_of_errno(errno), "cannot read %s: %s", name,
                           strerrordesc_np(errno));
    }
    return err_set(err, RC_LIMIT, "%s is larger than %u MiB", name, SSHCONF_FILE_MAX >> 20);
}
