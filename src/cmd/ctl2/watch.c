/* watch - the v2 etcdctl commands watch and exec-watch. Both exit with status 0 on SIGINT. */
#include "cmd/ctl/process.h"
#include "cmd/ctl2/inner.h"
#include "core/base/mem.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

struct watching {
    struct ctl2 *c;
    /* Called for each change. Sets `over` to end the watch. */
    int (*handle)(struct watching *w, const struct client_v2_event *e);
    bool over;
    char *const *program; /* the command that exec-watch runs */
    pid_t running[CTL2_PROGRAMS_MAX];
    size_t running_n;
};

/* Read pending signals and reap finished programs. Wait only for the PIDs in w->running, because
 * --ssh-command also creates child processes. */
static void take_signals(struct watching *w, int fd)
{
    struct signalfd_siginfo info;
    while (read(fd, &info, sizeof(info)) > 0)
        w->over |= info.ssi_signo == SIGINT;
    for (size_t i = w->running_n; i-- > 0;)
        if (waitpid(w->running[i], NULL, WNOHANG) != 0)
            w->running[i] = w->running[--w->running_n];
}

static int run_watch(struct watching *w, const char *key)
{
    static const int numbers[] = {SIGINT, SIGCHLD};
    struct ctl2 *c = w->c;
    const struct client_v2_watch_options opt = {.key = slice_str(key),
                                                .recursive = flag_bool(c->flags, "recursive"),
                                                .after_index =
                                                    (uint64_t)flag_int(c->flags, "after-index")};
    int fd = ctl_signals_fd(numbers, w->program ? 2 : 1);
    struct client_v2_watch *watch = client_v2_watch_new(c->client, &opt);
    int code = EXIT2_OK;
    while (code == EXIT2_OK && !w->over) {
        AUTO(arena_fini) struct arena arena = {0};
        struct client_v2_event e;
        enum rc rc = w->running_n == CTL2_PROGRAMS_MAX
                         ? RC_AGAIN
                         : client_v2_watch_next(watch, &arena, &e, &c->failure);
        if (rc == RC_OK)
            code = w->handle(w, &e);
        else if (rc != RC_AGAIN)
            code = ctl2_error(c, EXIT2_SERVER_ERROR);
        else if (blocking_loop_wait(&c->loop, BLOCKING_FOREVER, fd))
            take_signals(w, fd);
    }
    client_v2_watch_free(watch);
    close(fd);
    return code;
}

static int print_change(struct watching *w, const struct client_v2_event *e)
{
    if (e->node->dir)
        return EXIT2_OK;
    if (flag_bool(w->c->flags, "recursive")) {
        printf("[%s] ", (const char *)e->action.p);
        ctl2_print_line(e->node->key);
    }
    ctl2_print_event(w->c, e);
    w->over = fflush(stdout) != 0 || !flag_bool(w->c->flags, "forever");
    return EXIT2_OK;
}

int ctl2_watch(struct ctl2 *c)
{
    int code = ctl2_connect(c, true);
    if (code != EXIT2_OK)
        return code;
    if (c->args_n == 0)
        return ctl2_print_error(EXIT2_ERROR, "Error:  key required");
    return run_watch(&(struct watching){c, print_change}, c->args[0]);
}

/* Start the program for one change. Like etcdctl, do not wait for the program to exit before
 * handling the next change. */
static int run_program(struct watching *w, const struct client_v2_event *e)
{
    struct err err = {0};
    if (e->node->dir)
        return ctl2_print_error(EXIT2_OK, "Ignored dir %s change", (const char *)e->node->key.p);
    char *more[] = {mem_printf("ETCD_WATCH_ACTION=%s", (const char *)e->action.p),
                    mem_printf("ETCD_WATCH_MODIFIED_INDEX=%" PRIu64, e->node->modified_index),
                    mem_printf("ETCD_WATCH_KEY=%s", (const char *)e->node->key.p),
                    mem_printf("ETCD_WATCH_VALUE=%s", (const char *)e->node->value.p), NULL};
    enum rc rc = ctl_spawn(w->program, more, false, &w->running[w->running_n], &err);
    for (size_t i = 0; more[i]; i++)
        free(more[i]);
    if (rc != RC_OK)
        return ctl2_print_error(EXIT2_ERROR, "%s", err.text);
    w->running_n++;
    return EXIT2_OK;
}

/* Accepts `KEY -- PROGRAM...`, and also etcdctl's older syntax `[--] PROGRAM... KEY`. */
int ctl2_exec_watch(struct ctl2 *c)
{
    struct flag_args *args = &c->line.args;
    int code = ctl2_connect(c, true);
    if (code != EXIT2_OK)
        return code;
    if (args->n < 2)
        return ctl2_print_error(EXIT2_ERROR, "Error:  key and command to exec required");
    bool key_first = args->has_dash && args->dash > 0;
    const char *key = args->v[key_first ? 0 : args->n - 1];
    if (!key_first)
        args->v[--args->n] = NULL;
    return run_watch(&(struct watching){c, run_program, .program = args->v + key_first}, key);
}
