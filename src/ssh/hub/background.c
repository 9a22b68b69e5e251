/* Daemonizes the hub. The parent process exits only when the hub is listening or has reported why
 * it could not start. */
#include "ssh/hub/inner.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

/* In the parent: read the child's report and exit. The report is text for stderr, a NUL byte, and
 * the exit status. */
static NORETURN void await_report(int fd)
{
    uint8_t c;
    while (read(fd, &c, 1) == 1 && c != '\0')
        fputc(c, stderr);
    _exit(read(fd, &c, 1) == 1 ? c : HUB_EXIT_FAILED);
}

enum rc background_begin(bool keep_stderr, int *starter, struct err *err)
{
    int ends[2];
    pid_t pid = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
    if (pid < 0)
        return err_set(err, RC_IO, "cannot run in the background: %s", strerrordesc_np(errno));
    close(ends[pid > 0]);
    if (pid > 0)
        await_report(ends[0]);
    setsid();
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int fd = 0; null >= 0 && fd <= (keep_stderr ? STDOUT_FILENO : STDERR_FILENO); fd++)
        dup2(null, fd);
    if (null >= 0)
        close(null);
    *starter = ends[1];
    return RC_OK;
}

void background_report(int starter, int status)
{
    (void)!write(starter, (uint8_t[]){'\0', (uint8_t)status}, 2);
    close(starter);
}
