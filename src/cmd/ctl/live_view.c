#include "cmd/ctl/live_view.h"

#include "core/cli/screen.h"

#include <stdio.h>
#include <sys/epoll.h>
#include <unistd.h>

/* Return a descriptor that becomes readable on SIGINT, SIGTERM or a key press. */
static int open_wake(struct ctl *ctl, const struct screen *screen)
{
    struct epoll_event input = {.events = EPOLLIN};
    int fd = epoll_create1(EPOLL_CLOEXEC);
    (void)epoll_ctl(fd, EPOLL_CTL_ADD, ctl_catch_stop(ctl), &input);
    if (screen->keys)
        (void)epoll_ctl(fd, EPOLL_CTL_ADD, STDIN_FILENO, &input);
    return fd;
}

/* Wait until the deadline. Returns false if the user asked to quit or if writing to standard output
 * has failed. */
static bool wait_for_redraw(struct ctl *ctl, struct screen *screen, uint64_t deadline_ns, int wake)
{
    while (blocking_now_ns() < deadline_ns)
        if (blocking_loop_wait(&ctl->loop, deadline_ns, wake) &&
            (ctl_take_stop(ctl) || screen_quit_requested(screen)))
            return false;
    return !ferror(stdout);
}

enum rc live_view_run(struct ctl *ctl, uint64_t every_ms,
                      enum rc (*draw)(struct ctl *ctl, void *arg, struct buf *out), void *arg)
{
    enum rc rc;
    struct screen screen;
    screen_open(&screen);
    int wake = open_wake(ctl, &screen);
    do {
        struct buf text = {0};
        rc = draw(ctl, arg, &text);
        if (rc == RC_OK)
            screen_show(&screen, buf_slice(&text));
        buf_fini(&text);
    } while (rc == RC_OK && wait_for_redraw(ctl, &screen, blocking_deadline(every_ms), wake));
    screen_close(&screen);
    close(wake);
    return rc != RC_OK && ctl_take_stop(ctl) ? RC_OK : rc;
}
