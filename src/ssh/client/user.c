#include "ssh/client/user.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/cli/prompt.h"
#include "core/os/process.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

void user_notify(const struct user *u, bool show, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    for (char *rest = text; u->notice && rest && *rest;)
        u->notice(u->arg, strsep(&rest, "\n"), show);
}

static const char *variable(const char *name)
{
    const char *value = getenv(name); /* NOLINT(concurrency-mt-unsafe): no setenv */
    return value ? value : "";
}

static enum rc ask_program(const char *question, char *answer, size_t *n)
{
    const char *named = variable("SSH_ASKPASS");
    const char *const argv[] = {*named ? named : "ssh-askpass", question, NULL};
    const struct process_options opt = {argv, .fds = {-1, PROCESS_PIPE, STDERR_FILENO}};
    int fd;
    pid_t child;
    if (process_spawn_piped(opt, &fd, &child) != 0)
        return RC_CANCELED;
    for (ssize_t got; (got = read(fd, answer + *n, USER_ANSWER_MAX - 1 - *n)) > 0;)
        *n += (size_t)got;
    close(fd);
    return process_wait(child) == 0 ? RC_OK : RC_CANCELED;
}

bool user_ask(const struct user *u, const char *question, bool secret, char answer[USER_ANSWER_MAX])
{
    const char *require = variable("SSH_ASKPASS_REQUIRE");
    bool forced = strcasecmp(require, "force") == 0;
    bool display = *variable("DISPLAY") || *variable("WAYLAND_DISPLAY");
    bool allowed = forced || (display && strcasecmp(require, "never") != 0);
    bool preferred = forced || (display && strcasecmp(require, "prefer") == 0);
    enum rc rc = RC_NOT_FOUND;
    size_t n = 0;
    if (u->absent)
        return false;
    if (!preferred)
        rc = (secret ? prompt_secret : prompt_visible)(question, answer, USER_ANSWER_MAX - 1, &n);
    if (rc == RC_NOT_FOUND && allowed)
        rc = ask_program(question, answer, &n);
    answer[n] = '\0';
    answer[strcspn(answer, "\r\n")] = '\0';
    return rc == RC_OK;
}

bool user_agrees(const struct user *u, const char *question)
{
    char answer[USER_ANSWER_MAX];
    return user_ask(u, question, false, answer) && strcasecmp(answer, "yes") == 0;
}
