/* loop - the event loop, and the struct env that it implements.
 *
 * The loop runs on one thread. Each iteration, called a turn, waits for descriptors, reads and
 * feeds the layers, runs job completions, and fires timers. At the end of a turn the loop calls the
 * on_turn hook, which submits the next WAL batch so that the disk write starts first. It then
 * flushes each connection with pending output once. One send per response would cost five times as
 * much CPU (docs/internals/architecture.md).
 *
 * All functions except io_loop_new must be called on the loop's thread. io_loop_new makes the
 * process ignore SIGPIPE, and also SIGUSR1 and SIGUSR2, which log rotation scripts may send. This
 * is the only folder that uses libuv. A loop owns its handles, buffers and threads. */
#ifndef MOAT_NET_IO_LOOP_H
#define MOAT_NET_IO_LOOP_H

#include "core/env/env.h"

#define IO_POOL_THREADS_DEFAULT 2u
#define IO_POOL_THREADS_MAX     64u
#define IO_DRAIN_MS             1000u /* timeout for io_loop_drain when a server stops */

struct io_loop;

struct io_loop_options {
    struct log *log;       /* may be NULL */
    unsigned pool_threads; /* threads of QUEUE_POOL; 0 means IO_POOL_THREADS_DEFAULT */
    /* Set for a short-lived command that runs the loop with io_loop_wait. No worker threads are
     * started, and signal dispositions are not changed. */
    bool command;
};

/* Counters since the loop was created, for metrics and tests. */
struct io_stats {
    uint64_t turns;
    uint64_t accepted;
    uint64_t refused; /* connections rejected by a limit, lack of descriptors or on_accept */
    uint64_t recvs;   /* number of system calls that receive */
    uint64_t sends;   /* number of system calls that send */
    uint64_t send_bytes;
    uint64_t connections; /* currently open */
};

MUST_USE enum rc io_loop_new(const struct io_loop_options *opt, struct io_loop **out,
                             struct err *err);

/* Close all remaining connections and dials with RC_CLOSED, run all submitted jobs and their done
 * callbacks, stop the threads, and free the loop. Listeners must already be closed. Pending timers
 * do not fire. */
void io_loop_free(struct io_loop *loop);

/* Close every connection and connection attempt now, with RC_CLOSED. Use this during shutdown,
 * while the objects that the protocol layers depend on still exist. Must not be called from a
 * protocol layer's callback. */
void io_loop_close_conns(struct io_loop *loop);

/* Run the loop until io_loop_stop, and complete the last iteration. May be called again. */
void io_loop_run(struct io_loop *loop);
void io_loop_stop(struct io_loop *loop);
/* Run the loop until data has been sent or received, a timer has fired, fd is readable, or the time
 * is until_ns. fd may be -1. until_ns is on the env's clock, and may be TIMERS_NEVER. Returns true
 * if fd is readable. For commands; must not be called from a callback. */
bool io_loop_wait(struct io_loop *loop, uint64_t until_ns, int fd);
/* Run the loop until `done` returns true after an iteration, ms have passed, or io_loop_stop is
 * called. */
void io_loop_run_until(struct io_loop *loop, uint32_t ms, bool (*done)(void *arg), void *arg);
/* Run the event loop until all connections have finished closing, for at most ms milliseconds. */
void io_loop_drain(struct io_loop *loop, uint32_t ms);

/* Set the function that is called at the end of each iteration, before the flush. fn may be
 * NULL. */
void io_loop_on_turn(struct io_loop *loop, void (*fn)(void *arg), void *arg);

/* Call fn on the loop thread for each SIGINT, SIGTERM, SIGQUIT and SIGHUP. Until this call, those
 * signals have their default effect. If SIGHUP was ignored at startup (nohup), it stays ignored. */
MUST_USE enum rc io_loop_on_signal(struct io_loop *loop, void (*fn)(void *arg, int signum),
                                   void *arg, struct err *err);

/* Make the next loop iteration start without waiting for events, because work remains. This is
 * needed only in the on_turn hook and in a protocol layer's emit function. After any other
 * callback, the end of the current iteration still runs and does that work. */
void io_loop_again(struct io_loop *loop);

struct env *io_loop_env(struct io_loop *loop); /* lives as long as the loop */
const struct io_stats *io_loop_stats(const struct io_loop *loop);

#endif
