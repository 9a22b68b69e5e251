#include "net/io/blocking.h"

#include "core/os/clock.h"

uint64_t blocking_now_ns(void)
{
    return os_clock_now_ns();
}

uint64_t blocking_deadline(uint64_t ms)
{
    uint64_t now = blocking_now_ns();
    return ms > (BLOCKING_FOREVER - now) / NS_PER_MS ? BLOCKING_FOREVER : now + ms * NS_PER_MS;
}

enum rc blocking_loop_init(struct blocking_loop *loop, struct err *err)
{
    const struct io_loop_options opt = {.command = true};
    *loop = (struct blocking_loop){.stop_fd = -1};
    enum rc rc = io_loop_new(&opt, &loop->io, err);
    if (rc == RC_OK)
        loop->timers = io_loop_env(loop->io)->timers;
    return rc;
}

void blocking_loop_fini(struct blocking_loop *loop)
{
    if (loop->io)
        io_loop_drain(loop->io, BLOCKING_DRAIN_MS);
    io_loop_free(loop->io);
}

bool blocking_loop_wait(struct blocking_loop *loop, uint64_t deadline_ns, int fd)
{
    return io_loop_wait(loop->io, deadline_ns, fd);
}
