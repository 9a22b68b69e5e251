#include "core/cli/prompt.h"

#include "core/base/text.h"
#include "core/cli/progress.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

/* Prompt and read one line. Signals are blocked until the terminal's echo is restored. */
static ssize_t read_answer(int fd, const struct termios *shown, const char *prompt, bool secret,
                           char *text, size_t max)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP};
    struct termios hidden = *shown;
    sigset_t before;
    sigset_t waiting;
    sigemptyset(&waiting);
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
        sigaddset(&waiting, numbers[i]);
    sigprocmask(SIG_BLOCK, &waiting, &before); /* NOLINT(concurrency-mt-unsafe): one thread */
    int signals = signalfd(-1, &waiting, SFD_CLOEXEC);
    progress_clear();
    if (secret)
        hidden.c_lflag &= ~(tcflag_t)ECHO;
    tcsetattr(fd, TCSAFLUSH, &hidden);
    /* Print the prompt only after tcsetattr. Anything typed before that call is echoed and then
     * discarded. */
    dprintf(fd, "%s", prompt);
    struct pollfd ready[] = {{.fd = fd, .events = POLLIN}, {.fd = signals, .events = POLLIN}};
    ssize_t got =
        poll(ready, ARRAY_LEN(ready), -1) > 0 && !ready[1].revents ? read(fd, text, max) : -1;
    tcsetattr(fd, TCSAFLUSH, shown);
    if (secret || got <= 0)
        dprintf(fd, "\n");
    close(signals);
    sigprocmask(SIG_SETMASK, &before, NULL); /* NOLINT(concurrency-mt-unsafe) */
    return got;
}

static enum rc read_from_tty(const char *prompt, bool secret, char *text, size_t max, size_t *n)
{
    struct termios shown;
    int fd = open("/dev/tty", O_RDWR | O_CLOEXEC);
    if (fd < 0 || tcgetattr(fd, &shown) < 0) {
        if (fd >= 0)
            close(fd);
        return RC_NOT_FOUND;
    }
    ssize_t got = read_answer(fd, &shown, prompt, secret, text, max);
    close(fd);
    if (got < 0)
        return RC_CANCELED;
    *n = (size_t)got;
    return RC_OK;
}

enum rc prompt_secret(const char *prompt, char *text, size_t max, size_t *n)
{
    return read_from_tty(prompt, true, text, max, n);
}

enum rc prompt_visible(const char *prompt, char *text, size_t max, size_t *n)
{
    return read_from_tty(prompt, false, text, max, n);
}

enum rc prompt_confirm(const char *question)
{
    char line[16];
    if (!isatty(STDIN_FILENO))
        return RC_NOT_FOUND;
    progress_clear();
    fflush(stdout);
    fprintf(stderr, "%s [y/N] ", question);
    struct slice answer = text_trim(slice_str(fgets(line, sizeof(line), stdin) ? line : ""));
    bool yes = slice_eq_fold(answer, SLICE_LIT("y")) || slice_eq_fold(answer, SLICE_LIT("yes"));
    return yes ? RC_OK : RC_CANCELED;
}
