#include "net/io/blocking.h"

#include "core/os/clock.h"

uint64_t client_now_ns(void)
{
    return io_clock_now_ns();
}

uint64_t client_deadline(uint64_t ms)
{
    uint64_t now = client_now_ns();
    return ms > (CLIENT_FOREVER - now) / NS_PER_MS ? CLIENT_FOREVER : now + ms * NS_PER_MS;
}

enum rc client_loop_init(struct client_loop *loop, struct err *err)
{
    const struct io_loop_options opt = {.command = true};
    *loop = (struct client_loop){.stop_fd = -1};
    enum rc rc = io_loop_new(&opt, &loop->io, err);
    if (rc == RC_OK)
        loop->timers = io_loop_env(loop->io)->timers;
    return rc;
}

void client_loop_fini(struct client_loop *loop)
{
    if (loop->io)
        io_loop_drain(loop->io, CLIENT_GOODBYE_MS);
    io_loop_free(loop->io);
}

bool client_loop_wait(struct client_loop *loop, uint64_t deadline_ns, int fd)
{
    return io_loop_wait(loop->io, deadline_ns, fd);
}
