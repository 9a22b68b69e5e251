#include "setup/command/account_job.h"

#include "core/base/arena.h"
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/process.h"
#include "setup/command/separate.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define OUTPUT_BYTES_MAX (1u << 20)

enum { WORD_PROGRAM, WORD_JOB, WORD_UID, WORD_GID, WORD_ARGS }; /* of the command line */

bool account_job_call(const struct account *a, const struct account_job *job,
                      const char *const *args, struct buf *out)
{
    AUTO(arena_fini) struct arena arena = {0};
    const char **argv = arena_zalloc(&arena, (WORD_ARGS + job->args_n + 1) * sizeof(*argv));
    argv[WORD_PROGRAM] = ACCOUNT_JOB_PROGRAM;
    argv[WORD_JOB] = job->name;
    argv[WORD_UID] = arena_printf(&arena, "%u", (unsigned)a->uid);
    argv[WORD_GID] = arena_printf(&arena, "%u", (unsigned)a->gid);
    memcpy(argv + WORD_ARGS, args, job->args_n * sizeof(*argv));
    const struct process_options opt = {argv, PROCESS_SELF,
                                        .fds = {-1, PROCESS_PIPE, STDERR_FILENO}};
    char part[PIPE_BUF];
    int fd;
    pid_t pid;
    if (process_spawn_piped(opt, &fd, &pid) != 0)
        return false;
    for (ssize_t n;
         out->n < OUTPUT_BYTES_MAX && (n = TEMP_FAILURE_RETRY(read(fd, part, sizeof(part)))) > 0;)
        buf_append_slice(out, slice_of(part, (size_t)n));
    close(fd);
    if (out->n >= OUTPUT_BYTES_MAX)
        (void)kill(pid, SIGKILL);
    return process_wait(pid) == 0 && out->n > 0;
}

int account_job_main(const struct account_job *const *jobs, int argc, char **argv)
{
    while (*jobs && !((size_t)argc == WORD_ARGS + (*jobs)->args_n &&
                      strcmp(argv[WORD_JOB], (*jobs)->name) == 0))
        jobs++;
    if (!*jobs) {
        fputs(ACCOUNT_JOB_PROGRAM " is internal; run the program under the name moat\n", stderr);
        return 2;
    }
    const struct account a = {(uid_t)strtoul(argv[WORD_UID], NULL, 10),
                              (gid_t)strtoul(argv[WORD_GID], NULL, 10)};
    AUTO(secret_buf_fini) struct buf out = {0};
    if (!separate_become(&a, &(struct separate_options){0}))
        return 1;
    (*jobs)->run((const char *const *)argv + WORD_ARGS, &out);
    return fd_write_all(STDOUT_FILENO, buf_slice(&out)) != RC_OK;
}
