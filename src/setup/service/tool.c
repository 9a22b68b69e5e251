#include "setup/service/tool.h"

#include "core/os/process.h"

#include <errno.h>
#include <unistd.h>

#define OUTPUT_BYTES_MAX 16384 /* further output of a program is dropped */

static size_t count(const char *const *argv)
{
    size_t n = 0;
    while (argv[n])
        n++;
    return n;
}

const char **tool_concat(struct setup *s, const char *const *first, const char *const *second)
{
    size_t first_n = count(first);
    size_t second_n = count(second);
    const char **all = arena_zalloc(&s->arena, (first_n + second_n + 1) * sizeof(*all));
    memcpy(all, first, first_n * sizeof(*all));
    memcpy(all + first_n, second, second_n * sizeof(*all));
    return all;
}

static void read_output(int fd, struct buf *out)
{
    char piece[1024];
    for (ssize_t n; (n = read(fd, piece, sizeof(piece))) != 0;) {
        if (n < 0 && errno != EINTR)
            return;
        if (n > 0 && out->n < OUTPUT_BYTES_MAX)
            buf_append(out, piece, (size_t)n);
    }
}

bool tool_capture(const char *const *argv, struct buf *out)
{
    int fd;
    pid_t pid;
    int error = process_spawn_piped(
        (struct process_options){argv, .fds = {-1, PROCESS_PIPE, PROCESS_PIPE}}, &fd, &pid);
    if (error) {
        buf_append_str(out,
                       error == ENOENT ? "the program is not installed" : strerrordesc_np(error));
        return false;
    }
    read_output(fd, out);
    close(fd);
    return process_wait(pid) == 0;
}

bool tool_try(const char *const *argv)
{
    AUTO(buf_fini) struct buf out = {0};
    return tool_capture(argv, &out);
}

enum rc tool_run(struct setup *s, const char *const *argv)
{
    AUTO(buf_fini) struct buf out = {0};
    if (tool_capture(argv, &out))
        return RC_OK;
    const char *line = setup_word(s, argv[0]);
    for (size_t i = 1; argv[i]; i++)
        line = setup_text(s, "%s %s", line, setup_word(s, argv[i]));
    return err_set(&s->err, RC_IO, "`%s` failed: %s", line,
                   arena_string(&s->arena, slice_before(buf_slice(&out), '\n')));
}
