#include "net/io/splice_kernel.h"

#include "core/base/must.h"
#include "net/io/conn_private.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

void io_pipe_open(struct io_pipe *p)
{
    if (pipe2(p->fds, O_CLOEXEC | O_NONBLOCK) != 0)
        p->fds[0] = p->fds[1] = -1;
    else /* enlarge the pipe; a failure only costs performance */
        (void)fcntl(p->fds[0], F_SETPIPE_SZ, 2 * IO_SPLICE_MAX);
}

void io_pipe_close(struct io_pipe *p)
{
    for (size_t i = 0; i < 2 && p->fds[i] >= 0; i++)
        close(p->fds[i]);
}

void io_splice_between(struct io_conn *a, struct io_conn *b, const struct io_pipe *p)
{
    if (p->fds[0] < 0)
        return;
    a->twin = b;
    b->twin = a;
    a->pipe = b->pipe = p;
}

static bool takes_bytes(const struct io_conn *c)
{
    return c->state == CONN_OPEN && c->layer && c->broken == RC_OK &&
           c->output == CONN_OUTPUT_OPEN && c->unsent.n == 0 && !c->layer->ops->pending(c->layer);
}

static void feed_rest(struct io_conn *c, size_t left)
{
    while (left > 0) {
        ssize_t n = read(c->pipe->fds[0], c->loop->in, IO_READ_MAX);
        must(n > 0); /* the bytes are in the pipe, which has no other reader */
        left -= (size_t)n;
        if (c->state == CONN_OPEN &&
            c->layer->ops->feed(c->layer, slice_of(c->loop->in, (size_t)n)) != RC_OK)
            c->below.finish(&c->below);
    }
}

bool conn_splice(struct io_conn *c)
{
    if (!c->twin || c->last_read < IO_SPLICE_MIN || !takes_bytes(c->twin))
        return false;
    ssize_t n = splice(c->fd, NULL, c->pipe->fds[1], NULL, IO_SPLICE_MAX, SPLICE_F_NONBLOCK);
    /* The kernel reports these errors only once, so handle them here. */
    if (n < 0 && (errno == ECONNRESET || errno == ETIMEDOUT)) {
        conn_close(c, rc_of_errno(errno));
        return true;
    }
    c->last_read = n > 0 ? (size_t)n : 0;
    if (n <= 0)
        return false;
    conn_limit_mark_active(&c->silent);
    conn_limit_mark_active(&c->twin->silent);
    /* Ignore a send error here. feed_rest passes the unsent bytes to the ordinary send path, which
     * then gets the same error and handles it. */
    ssize_t sent = splice(c->pipe->fds[0], NULL, c->twin->fd, NULL, (size_t)n, SPLICE_F_NONBLOCK);
    feed_rest(c, (size_t)(sent > 0 ? n - sent : n));
    return true;
}
