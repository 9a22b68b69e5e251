/* loop_private - the loop's inside, for the sockets that live on it. */
#ifndef MOAT_NET_IO_LOOP_PRIVATE_H
#define MOAT_NET_IO_LOOP_PRIVATE_H

#include "core/base/list.h"
#include "net/io/gather.h"
#include "net/io/loop.h"
#include "net/io/trim.h"
#include "net/io/workers.h"

#include <uv.h>

/* The descriptor that io_loop_wait waits for, in a set of its own: libuv would change its flags,
 * and so those of whoever else has that file open. */
struct loop_wait {
    int set; /* epoll's */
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
    struct io_workers *workers; /* NULL: a command's */

    uv_prepare_t turn_end; /* runs right before the wait */
    uv_idle_t no_wait;     /* active: the next turn does not wait */
    uv_timer_t alarm;      /* drives timers */
    uint64_t alarm_ns;     /* what it is set to; TIMERS_NEVER: stopped */
    uv_check_t after_wait; /* runs right behind the wait, and what it woke up for */
    bool due;              /* the alarm has gone off: timers run there */
    uv_async_t completion; /* a worker has finished a job */
    uv_signal_t signals[LOOP_SIGNALS];
    unsigned signal_count;

    void (*on_turn)(void *arg);
    void *on_turn_arg;
    void (*on_signal)(void *arg, int signum);
    void *on_signal_arg;
    bool again;
    bool stop_asked;

    struct list conns;         /* all of them */
    struct list dials;         /* connections to be */
    struct io_route *route;    /* theirs; NULL: sockets */
    struct list children;      /* programs that have not been waited for */
    struct io_stdio *stdio;    /* NULL: no layer is on it */
    struct resolver *resolver; /* NULL: no name was looked up yet */
    struct list dirty;         /* those with something to flush */
    struct list busy_shares;   /* shares with work that waits for a later turn */
    unsigned listen_count;     /* open listeners */
    uint8_t *in;               /* IO_READ_MAX bytes */
    struct gather out;         /* what one emit gives */
    struct io_stats stats;
    struct trim trim;
    struct loop_wait wait;
};

void loop_run_due(struct io_loop *loop); /* the timers whose alarm has gone off */
/* A command's. 0, or libuv's error. */
int loop_wait_begin(struct io_loop *loop);
void loop_wait_end(struct io_loop *loop);

#endif
