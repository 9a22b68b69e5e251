/* Implements io_loop_wait: runs the loop one iteration at a time while watching one extra
 * descriptor. */
#include "core/base/must.h"
#include "net/io/loop_private.h"

#include <errno.h>
#include <sys/epoll.h>
#include <unistd.h>

static void on_end(struct timer *t)
{
    (void)t; /* the timer only wakes the loop */
}

static void on_ready(uv_poll_t *h, int status, int events)
{
    struct loop_wait *w = h->data;
    (void)status;
    (void)events;
    w->ready = true;
}

int loop_wait_begin(struct io_loop *loop)
{
    struct loop_wait *w = &loop->wait;
    w->set = epoll_create1(EPOLL_CLOEXEC);
    int r = w->set < 0 ? -errno : uv_poll_init(&loop->uv, &w->poll, w->set);
    if (r < 0) {
        if (w->set >= 0)
            close(w->set);
        return r;
    }
    w->poll.data = w;
    must(uv_poll_start(&w->poll, UV_READABLE, on_ready) == 0);
    return 0;
}

/* Add fd to the epoll set. Returns false for a regular file or an invalid descriptor, which cannot
 * be polled and counts as always readable. */
static bool watch(struct io_loop *loop, int fd)
{
    struct epoll_event input = {.events = EPOLLIN};
    return epoll_ctl(loop->wait.set, EPOLL_CTL_ADD, fd, &input) == 0;
}

bool io_loop_wait(struct io_loop *loop, uint64_t until_ns, int fd)
{
    struct timer end = {.fire = on_end};
    must(!loop->workers || fd < 0); /* only a command's loop can watch a descriptor */
    bool watched = fd >= 0 && watch(loop, fd);
    loop->wait.ready = fd >= 0 && !watched;
    if (until_ns != TIMERS_NEVER)
        timer_start(&loop->timers, &end, until_ns);
    uv_run(&loop->uv, loop->wait.ready ? UV_RUN_NOWAIT : UV_RUN_ONCE);
    loop_run_due(loop);
    timer_stop(&loop->timers, &end);
    if (watched)
        (void)epoll_ctl(loop->wait.set, EPOLL_CTL_DEL, fd, NULL);
    return loop->wait.ready;
}

void loop_wait_end(struct io_loop *loop)
{
    uv_close((uv_handle_t *)&loop->wait.poll, NULL);
    close(loop->wait.set);
}
