#include "net/io/std_streams.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "net/io/conn.h"
#include "net/io/fd_watch.h"
#include "net/io/loop_private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define PIPE_BYTES (64u << 10) /* default capacity of a pipe */

/* Standard input and output, used as a connection. Every event calls step(), which reads, writes,
 * and then decides what to wait for. */
struct io_stdio {
    struct layer_below below;
    struct layer *layer;
    struct io_loop *loop;
    /* `in` or `out` is NULL if its descriptor cannot be polled. Such a descriptor, for example a
     * regular file, is always ready. */
    struct fd_watch *in;
    struct fd_watch *out;
    struct timer soon;
    struct buf unsent;
    enum rc why; /* the result code for closing the layer, valid if `finishing` is set */
    bool input;
    bool paused;
    bool finishing;
    bool emit_failed;
    bool in_ended;
    enum { OUTPUT_OPEN, OUTPUT_DRAINING, OUTPUT_CLOSED } output;
};

/* ---- Operations for the protocol layer (struct layer_below) ---- */

static struct io_stdio *stdio_of(struct layer_below *b)
{
    return CONTAINER_OF(b, struct io_stdio, below);
}

/* Close the output after the remaining data has been written. */
static void drain_output(struct io_stdio *s)
{
    if (s->output == OUTPUT_OPEN)
        s->output = OUTPUT_DRAINING;
}

static void below_wake(struct layer_below *b)
{
    if (!timer_active(&stdio_of(b)->soon))
        env_after(&stdio_of(b)->loop->env, &stdio_of(b)->soon, 0);
}

static void below_pause(struct layer_below *b, bool paused)
{
    if (paused != stdio_of(b)->paused)
        below_wake(b);
    stdio_of(b)->paused = paused;
}

static void finish(struct io_stdio *s, enum rc why)
{
    if (s->finishing)
        return;
    s->finishing = true;
    drain_output(s);
    s->why = why;
    below_wake(&s->below);
}

static void below_finish(struct layer_below *b)
{
    finish(stdio_of(b), RC_OK);
}

static void below_end(struct layer_below *b)
{
    drain_output(stdio_of(b));
    below_wake(b);
}

/* ---- Reading and writing ---- */

/* Read from standard input or write to standard output without blocking. Returns the number of
 * bytes, or a negative errno. */
static ssize_t transfer(int fd, uint8_t *p, size_t n)
{
    int flags = fcntl(fd, F_GETFL);
    (void)fcntl(fd, F_SETFL, flags | O_NONBLOCK);
    ssize_t done = fd == STDIN_FILENO ? read(fd, p, n) : write(fd, p, n);
    if (done < 0)
        done = errno == EINTR ? -EAGAIN : -errno;
    (void)fcntl(fd, F_SETFL, flags);
    return done;
}

static bool is_reading(const struct io_stdio *s)
{
    return !s->paused && !s->finishing && !s->in_ended;
}

static void read_some(struct io_stdio *s)
{
    ssize_t n = s->input ? transfer(STDIN_FILENO, s->loop->in, IO_READ_MAX) : 0;
    enum rc rc = RC_OK;
    if (n == -EAGAIN)
        return;
    s->in_ended = n <= 0; /* errors count as EOF, such as EIO from a terminal that has hung up */
    if (n > 0)
        rc = s->layer->ops->feed(s->layer, slice_of(s->loop->in, (size_t)n));
    else if (s->layer->ops->ended)
        s->layer->ops->ended(s->layer);
    else
        rc = RC_END;
    if (rc != RC_OK)
        finish(s, rc);
}

/* Close standard output by redirecting it to /dev/null. Descriptor 1 must stay in use, or the next
 * file that is opened would become standard output. */
static void end_output(struct io_stdio *s)
{
    if (s->output == OUTPUT_CLOSED)
        return;
    s->output = OUTPUT_CLOSED;
    fd_watch_free(s->out);
    s->out = NULL;
    /* if stdin is the same socket, closing stdout alone sends no EOF */
    (void)shutdown(STDOUT_FILENO, SHUT_WR);
    int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (null >= 0) {
        (void)dup2(null, STDOUT_FILENO);
        close(null);
    }
}

static enum rc write_some(struct io_stdio *s)
{
    if (s->unsent.n == 0 && !s->emit_failed) {
        enum rc rc = s->layer->ops->emit(s->layer, &s->unsent, PIPE_BYTES);
        s->emit_failed = rc != RC_OK;
        if (rc != RC_OK)
            finish(s, rc);
    }
    if (s->unsent.n == 0) {
        if (s->output == OUTPUT_DRAINING)
            end_output(s);
        return RC_OK;
    }
    ssize_t n = transfer(STDOUT_FILENO, s->unsent.p, s->unsent.n);
    if (n < 0)
        return n == -EAGAIN ? RC_OK : rc_of_errno((int)-n);
    buf_consume(&s->unsent, (size_t)n);
    if (s->unsent.n == 0 && (s->output == OUTPUT_DRAINING || s->layer->ops->pending(s->layer)))
        below_wake(&s->below);
    return RC_OK;
}

/* ---- Starting, running and closing ---- */

static void let_go(struct io_stdio *s, enum rc why)
{
    s->loop->stdio = NULL;
    end_output(s);
    fd_watch_free(s->in);
    s->layer->ops->close(s->layer, why);
    timer_stop(&s->loop->timers, &s->soon);
    buf_fini(&s->unsent);
    free(s);
}

static void wait_for(struct io_stdio *s, struct fd_watch *w, unsigned events)
{
    if (w)
        fd_watch_set_events(w, events);
    else if (events)
        below_wake(&s->below);
}

static void step(void *arg, unsigned events)
{
    struct io_stdio *s = arg;
    if (is_reading(s) && (!s->in || (events & IO_READABLE)))
        read_some(s);
    enum rc rc = s->output == OUTPUT_CLOSED ? RC_OK : write_some(s);
    if (rc != RC_OK) {
        let_go(s, rc);
    } else if (s->output == OUTPUT_CLOSED && (s->finishing || s->in_ended)) {
        let_go(s, s->finishing ? s->why : RC_END);
    } else {
        wait_for(s, s->in, is_reading(s) ? IO_READABLE : 0);
        wait_for(s, s->out, s->unsent.n > 0 ? IO_WRITABLE : 0);
    }
}

static void on_soon(struct timer *t)
{
    step(CONTAINER_OF(t, struct io_stdio, soon), 0);
}

void io_stdio_start(struct io_loop *loop, struct layer *layer, bool input)
{
    must(!loop->stdio);
    struct io_stdio *s = loop->stdio = mem_alloc(sizeof(*s));
    *s = (struct io_stdio){.below = {below_wake, below_pause, below_finish, below_end},
                           .layer = layer,
                           .loop = loop,
                           .soon.fire = on_soon,
                           .input = input};
    s->in = input ? fd_watch_new(loop, STDIN_FILENO, step, s) : NULL;
    s->out = fd_watch_new(loop, STDOUT_FILENO, step, s);
    wait_for(s, s->out, 0);
    layer->below = &s->below;
    below_wake(&s->below);
}

void stdio_close(struct io_loop *loop)
{
    if (loop->stdio)
        let_go(loop->stdio, RC_CLOSED);
}
