#include "cmd/ctl/process.h"

#include "cmd/ctl/inner.h"
#include "core/base/mem.h"
#include "core/os/process.h"
#include "core/text/gotext.h"

#include <ctype.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

int ctl_signals_fd(const int *numbers, size_t n)
{
    sigset_t set;
    sigemptyset(&set);
    for (size_t i = 0; i < n; i++)
        sigaddset(&set, numbers[i]);
    sigprocmask(SIG_BLOCK, &set, NULL); /* NOLINT(concurrency-mt-unsafe): there is one thread */
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

int ctl_catch_stop(struct ctl *ctl)
{
    if (ctl->loop.stop_fd < 0)
        ctl->loop.stop_fd = process_catch_stop();
    return ctl->loop.stop_fd;
}

bool ctl_take_stop(struct ctl *ctl)
{
    return process_take_stop(ctl->loop.stop_fd);
}

/* Return the child's environment: the variables in `more`, followed by the current environment. If
 * a name occurs twice, the first entry takes effect, so `more` has priority. */
static char **environment(char *const *more)
{
    size_t n = 0;
    size_t added = 0;
    while (environ[n])
        n++;
    while (more[added])
        added++;
    char **all = mem_calloc(n + added + 1, sizeof(*all));
    memcpy(all, more, added * sizeof(*all));
    memcpy(all + added, environ, n * sizeof(*all));
    return all;
}

/* Convert a wait status into an exit code and an error message in the format of Go's os/exec. */
static enum rc ended_with(int wait_status, int *status, struct err *err)
{
    if (WIFEXITED(wait_status)) {
        *status = WEXITSTATUS(wait_status);
        return *status == 0 ? RC_OK : err_set(err, RC_CLOSED, "exit status %d", *status);
    }
    const char *name = sigdescr_np(WTERMSIG(wait_status));
    *status = EXIT_KILLED;
    if (!name)
        return err_set(err, RC_CLOSED, "signal: %d", WTERMSIG(wait_status));
    return err_set(err, RC_CLOSED, "signal: %c%s", tolower((unsigned char)*name), name + 1);
}

static enum rc not_started(const char *program, int failed, struct err *err)
{
    if (failed == ENOENT && !strchr(program, '/'))
        return err_set(err, RC_NOT_FOUND, "exec: \"%s\": executable file not found in $PATH",
                       program);
    struct buf why = {0};
    go_errno(failed, &why);
    enum rc rc = err_set(err, rc_of_errno(failed), "fork/exec %s: %.*s", program, (int)why.n,
                         (const char *)why.p);
    buf_fini(&why);
    return rc;
}

enum rc ctl_spawn(char *const *argv, char *const *more, bool input, pid_t *pid, struct err *err)
{
    char **env = environment(more);
    const struct process_options opt = {
        (const char *const *)argv, .env = env,
        .fds = {input ? STDIN_FILENO : -1, STDOUT_FILENO, STDERR_FILENO}};
    fflush(stdout);
    int failed = process_spawn(&opt, pid);
    free(env);
    return failed ? not_started(argv[0], failed, err) : RC_OK;
}

enum rc ctl_exec(struct ctl *ctl, char *const *argv, char *const *more, int *status,
                 struct err *err)
{
    static const int child[] = {SIGCHLD};
    int stop_fd = ctl->loop.stop_fd;
    pid_t pid = 0;
    int ended = 0;
    int fd = ctl_signals_fd(child, ARRAY_LEN(child));
    enum rc rc = ctl_spawn(argv, more, true, &pid, err);
    ctl->loop.stop_fd = -1; /* ignore stop signals, so that a lock is held until the child exits */
    while (rc == RC_OK && waitpid(pid, &ended, WNOHANG) == 0) {
        struct signalfd_siginfo info;
        if (blocking_loop_wait(&ctl->loop, BLOCKING_FOREVER, fd) &&
            read(fd, &info, sizeof(info)) < 0)
            break;
        if (ctl->tick)
            ctl->tick(ctl->tick_arg);
    }
    ctl->loop.stop_fd = stop_fd;
    close(fd);
    *status = EXIT_ERROR;
    return rc == RC_OK ? ended_with(ended, status, err) : rc;
}
