#include "net/io/child.h"

#include "core/base/mem.h"
#include "core/os/process.h"
#include "net/io/conn_private.h"
#include "net/io/fd_watch.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

/* Interval for checking whether a child has exited. SIGCHLD is not used, because it is process-wide
 * and not specific to one event loop. */
#define POLL_MS 50u
#define PIECE   (16u << 10)

struct child {
    struct conn_owner owner;
    struct list item;
    struct io_loop *loop;
    struct timer poll_timer;
    uint32_t waited_ms;
    pid_t pid;
};

static void forget(struct child *c)
{
    timer_stop(&c->loop->timers, &c->poll_timer);
    list_remove(&c->item);
    free(c);
}

static bool runs(const struct child *c)
{
    return waitpid(c->pid, NULL, WNOHANG) == 0;
}

static void on_child_poll(struct timer *t)
{
    struct child *c = CONTAINER_OF(t, struct child, poll_timer);
    if (!runs(c)) {
        forget(c);
        return;
    }
    c->waited_ms += POLL_MS;
    if (c->waited_ms % IO_CHILD_GRACE_MS == 0)
        (void)kill(c->pid, c->waited_ms == IO_CHILD_GRACE_MS ? SIGTERM : SIGKILL);
    env_after(&c->loop->env, t, (uint64_t)POLL_MS * NS_PER_MS);
}

static void on_gone(struct conn_owner *owner, struct io_conn *conn)
{
    (void)conn;
    on_child_poll(&CONTAINER_OF(owner, struct child, owner)->poll_timer);
}

static struct child *child_new(struct io_loop *loop, pid_t pid)
{
    struct child *c = mem_alloc(sizeof(*c));
    *c = (struct child){
        .owner.gone = on_gone, .loop = loop, .poll_timer.fire = on_child_poll, .pid = pid};
    list_add_tail(&loop->children, &c->item);
    return c;
}

static enum rc cannot_run(const char *program, int errnum, struct err *err)
{
    char why[128];
    return err_set(err, rc_of_errno(errnum), "cannot run %s: %s", program,
                   strerror_r(errnum, why, sizeof(why)));
}

enum rc io_child_start(struct io_loop *loop, const char *const *argv,
                       struct layer *(*started)(void *arg, struct io_conn *c), void *arg,
                       struct err *err)
{
    int pair[2];
    pid_t pid = 0;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return cannot_run(argv[0], errno, err);
    int errnum = process_spawn(
        &(struct process_options){argv, .fds = {pair[1], pair[1], STDERR_FILENO}}, &pid);
    close(pair[1]);
    if (errnum) {
        close(pair[0]);
        return cannot_run(argv[0], errnum, err);
    }
    struct child *c = child_new(loop, pid);
    struct io_conn *conn = conn_new(loop, pair[0], &(struct io_sockaddr){0}, &c->owner);
    if (!conn) {
        close(pair[0]);
        on_child_poll(&c->poll_timer);
        return cannot_run(argv[0], EMFILE, err);
    }
    struct layer *layer = started(arg, conn);
    if (layer)
        conn_start(conn, layer, 0);
    else
        conn_close(conn, RC_CANCELED);
    return RC_OK;
}

/* ---- Collecting output ---- */

struct io_capture {
    struct io_capture_options opt;
    struct io_loop *loop;
    char *program;
    pid_t pid; /* 0 after the child has been reaped */
    int fd;
    struct fd_watch *watch; /* NULL after the end of the output */
    struct buf output;
    struct timer limit;
    struct timer poll_timer;
    uint32_t poll_ms;
};

void io_capture_cancel(struct io_capture *c)
{
    if (c->pid > 0) {
        struct child *child = child_new(c->loop, c->pid);
        (void)kill(c->pid, SIGTERM);
        child->waited_ms = IO_CHILD_GRACE_MS;
        on_child_poll(&child->poll_timer);
    }
    timer_stop(&c->loop->timers, &c->limit);
    timer_stop(&c->loop->timers, &c->poll_timer);
    fd_watch_free(c->watch);
    close(c->fd);
    buf_fini(&c->output);
    free(c->program);
    free(c);
}

static void conclude(struct io_capture *c, const struct err *err)
{
    c->opt.done(c->opt.arg, err->rc == RC_OK ? buf_slice(&c->output) : (struct slice){0}, err);
    io_capture_cancel(c);
}

static void on_limit(struct timer *t)
{
    struct io_capture *c = CONTAINER_OF(t, struct io_capture, limit);
    struct err err = {0};
    err_set(&err, RC_TIMEOUT, "%s timed out after %g s", c->program, c->opt.limit_ms / 1000.0);
    conclude(c, &err);
}

/* Poll for the child's exit. A child usually exits right after closing its output, so the polling
 * interval starts at 1 ms and grows. */
static void on_exit_poll(struct timer *t)
{
    struct io_capture *c = CONTAINER_OF(t, struct io_capture, poll_timer);
    struct err err = {0};
    int how = 0;
    pid_t pid = waitpid(c->pid, &how, WNOHANG);
    if (pid == 0) {
        c->poll_ms += c->poll_ms < POLL_MS;
        env_after(&c->loop->env, t, (uint64_t)c->poll_ms * NS_PER_MS);
        return;
    }
    c->pid = 0;
    if (pid < 0 || !WIFEXITED(how))
        err_set(&err, RC_CANCELED, "%s exited abnormally", c->program);
    else if (WEXITSTATUS(how) != 0)
        err_set(&err, RC_INVALID, "%s exited with status %d", c->program, WEXITSTATUS(how));
    conclude(c, &err);
}

static void on_output(void *arg, unsigned events)
{
    struct io_capture *c = arg;
    struct err err = {0};
    (void)events;
    buf_reserve(&c->output, PIECE);
    ssize_t n = read(c->fd, c->output.p + c->output.n, PIECE);
    if (n == 0) {
        fd_watch_free(c->watch);
        c->watch = NULL;
        on_exit_poll(&c->poll_timer);
        return;
    }
    if (n > 0)
        c->output.n += (size_t)n;
    else if (errno != EINTR)
        err_set(&err, rc_of_errno(errno), "cannot read the output of %s: %s", c->program,
                strerrordesc_np(errno));
    if (c->output.n > c->opt.output_max)
        err_set(&err, RC_LIMIT, "the output of %s is larger than %zu bytes", c->program,
                c->opt.output_max);
    if (err.rc != RC_OK)
        conclude(c, &err);
}

/* The child writes its output to a pipe, not to a socket. A script cannot open /dev/stdout if
 * standard output is a socket. */
struct io_capture *io_capture_start(struct io_loop *loop, const struct io_capture_options *opt,
                                    struct err *err)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        cannot_run(opt->argv[0], errno, err);
        return NULL;
    }
    struct io_capture *c = mem_alloc(sizeof(*c));
    *c = (struct io_capture){.opt = *opt,
                             .loop = loop,
                             .program = mem_strdup(opt->argv[0]),
                             .fd = ends[0],
                             .watch = fd_watch_new(loop, ends[0], on_output, c),
                             .limit.fire = on_limit,
                             .poll_timer.fire = on_exit_poll};
    pid_t pid = 0;
    const struct process_options child = {opt->argv, .fds = {-1, ends[1], STDERR_FILENO}};
    int errnum = c->watch ? process_spawn(&child, &pid) : EMFILE;
    close(ends[1]);
    if (errnum) {
        io_capture_cancel(c);
        cannot_run(opt->argv[0], errnum, err);
        return NULL;
    }
    c->pid = pid;
    env_after(&loop->env, &c->limit, (uint64_t)opt->limit_ms * NS_PER_MS);
    return c;
}

void children_close(struct io_loop *loop)
{
    for (struct list *item; (item = list_pop(&loop->children));) {
        struct child *c = CONTAINER_OF(item, struct child, item);
        if (runs(c))
            (void)kill(c->pid, SIGTERM);
        forget(c);
    }
}
