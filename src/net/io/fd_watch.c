#include "net/io/fd_watch.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "net/io/loop_private.h"

#include <fcntl.h>
#include <stdlib.h>

_Static_assert(IO_READABLE == UV_READABLE && IO_WRITABLE == UV_WRITABLE, "they are passed on");

struct fd_watch {
    uv_poll_t poll;
    unsigned events;
    void (*ready)(void *arg, unsigned events);
    void *arg;
};

static void on_event(uv_poll_t *h, int status, int events)
{
    struct fd_watch *w = h->data;
    if (status < 0) /* libuv stops polling after an error, so start again */
        must(uv_poll_start(h, (int)w->events, on_event) == 0);
    w->ready(w->arg, status < 0 ? w->events : (unsigned)events);
}

struct fd_watch *fd_watch_new(struct io_loop *loop, int fd,
                              void (*ready)(void *arg, unsigned events), void *arg)
{
    struct fd_watch *w = mem_alloc(sizeof(*w));
    int flags = fcntl(fd, F_GETFL);
    *w = (struct fd_watch){.ready = ready, .arg = arg};
    if (flags < 0 || uv_poll_init(&loop->uv, &w->poll, fd) < 0) {
        free(w);
        return NULL;
    }
    (void)fcntl(fd, F_SETFL, flags); /* restore the flags: libuv has set O_NONBLOCK */
    w->poll.data = w;
    fd_watch_set_events(w, IO_READABLE);
    return w;
}

void fd_watch_set_events(struct fd_watch *w, unsigned events)
{
    if (events != w->events)
        must(uv_poll_start(&w->poll, (int)events, on_event) == 0);
    w->events = events;
}

static void on_closed(uv_handle_t *h)
{
    free(h->data);
}

void fd_watch_free(struct fd_watch *w)
{
    if (w)
        uv_close((uv_handle_t *)&w->poll, on_closed);
}
