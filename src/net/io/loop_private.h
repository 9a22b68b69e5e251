/* loop_private - the internals of the event loop, for the other files of net/io. */
#ifndef MOAT_NET_IO_LOOP_PRIVATE_H
#define MOAT_NET_IO_LOOP_PRIVATE_H

#include "core/base/list.h"
#include "net/io/gather.h"
#include "net/io/loop.h"
#include "net/io/trim.h"
#include "net/io/workers.h"

#include <uv.h>

/* The extra descriptor that io_loop_wait waits for. It has its own epoll set, because libuv would
 * change the descriptor's flags, which affects other processes that share the open file. */
struct loop_wait {
    int set; /* the epoll descriptor */
    bool ready;
    uv_poll_t poll;
};

#define LOOP_SIGNALS 4 /* SIGINT, SIGTERM, SIGQUIT, SIGHUP */

struct io_loop {
    uv_loop_t uv;
    struct env env;
    struct clock clock;
    struct disk disk;
    struct rng rng;
    struct timers timers;
    struct io_workers *workers; /* NULL for a command's loop */

    uv_prepare_t turn_end; /* runs just before the loop waits */
    uv_idle_t no_wait;     /* while active, the loop does not block */
    uv_timer_t alarm;      /* the libuv timer that runs `timers` */
    uint64_t alarm_ns;     /* when the alarm is due; TIMERS_NEVER if stopped */
    uv_check_t after_wait; /* runs after the wait and its I/O callbacks */
    bool due;              /* the alarm has fired, so after_wait must run the timers */
    uv_async_t completion; /* a worker has finished a job */
    uv_signal_t signals[LOOP_SIGNALS];
    unsigned signal_count;

    void (*on_turn)(void *arg);
    void *on_turn_arg;
    void (*on_signal)(void *arg, int signum);
    void *on_signal_arg;
    bool again;
    bool stop_asked;

    struct list conns;      /* all connections */
    struct list dials;      /* dials in progress */
    struct io_route *route; /* the transport for outgoing connections, or NULL for direct sockets */
    struct io_route *outbound_route; /* the transport to outbound members, or NULL */
    struct list children;            /* child processes that have not been reaped */
    struct io_stdio *stdio;    /* NULL unless standard input and output serve as a connection */
    struct resolver *resolver; /* NULL until the first name lookup */
    struct list dirty;         /* connections with output to flush */
    struct list busy_shares;   /* time budgets (net/io/share.h) that have deferred work */
    unsigned listen_count;     /* open listeners */
    uint8_t *in;               /* the shared read buffer, IO_BULK_READ_MAX bytes */
    struct gather out;         /* the output buffer that all connections share */
    struct io_stats stats;
    struct trim trim;
    struct loop_wait wait;
};

void loop_run_due(struct io_loop *loop); /* runs the timers if the alarm has fired */
/* Prepare a command's loop for io_loop_wait. Returns 0 or a libuv error code. */
int loop_wait_begin(struct io_loop *loop);
void loop_wait_end(struct io_loop *loop);

#endif
