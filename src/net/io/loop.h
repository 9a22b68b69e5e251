/* loop - the event loop and the struct env that stands on it.
 *
 * It runs on one thread, in turns: wait for descriptors, read and feed, run completions, then
 * timers. At the end of a turn it calls the on_turn hook, which submits the next log batch so that
 * the disk starts first; then it flushes each dirty connection once. One send per response instead
 * of one per connection and turn would cost five times the CPU (docs/internals/architecture.md).
 *
 * All calls but io_loop_new are made on the loop's thread. From io_loop_new on SIGPIPE is ignored,
 * and so are SIGUSR1 and SIGUSR2, which scripts for log files may send. The only folder that knows
 * libuv is this one; a loop owns its handles, buffers and threads. */
#ifndef MOAT_NET_IO_LOOP_H
#define MOAT_NET_IO_LOOP_H

#include "core/env/env.h"

#define IO_POOL_THREADS_DEFAULT 2u
#define IO_POOL_THREADS_MAX     64u
#define IO_DRAIN_MS             1000u /* for io_loop_drain, when a server stops */

struct io_loop;

struct io_loop_options {
    struct log *log;       /* may be NULL */
    unsigned pool_threads; /* of QUEUE_POOL; 0: IO_POOL_THREADS_DEFAULT */
    /* For a command, which ends soon and runs the loop by io_loop_wait: no workers, and signals
     * keep their effect. */
    bool command;
};

/* Counted since the start; for metrics and tests. */
struct io_stats {
    uint64_t turns;
    uint64_t accepted;
    uint64_t refused; /* closed at accept: a limit, no descriptors, or on_accept said no */
    uint64_t recvs;   /* system calls */
    uint64_t recv_bytes;
    uint64_t sends; /* system calls */
    uint64_t send_bytes;
    uint64_t connections; /* open now */
};

MUST_USE enum rc io_loop_new(const struct io_loop_options *opt, struct io_loop **out,
                             struct err *err);

/* Closes what connections are left (RC_CLOSED), those under way too, runs all submitted jobs with
 * their done callbacks, ends the threads. Listeners must have been closed before. Timers left are
 * not fired. */
void io_loop_free(struct io_loop *loop);

/* Close every connection (RC_CLOSED), and whatever dials, now: for a stop, while what the layers
 * stand on still exists. Not from within a layer's calls. */
void io_loop_close_conns(struct io_loop *loop);

/* Until io_loop_stop. The end of the last turn has run when this returns. May be called again. */
void io_loop_run(struct io_loop *loop);
void io_loop_stop(struct io_loop *loop);
/* For a command, which waits again and again: run until something was done (bytes came or went, a
 * timer fired), fd (-1: none) has input, or until_ns (of the env's clock; TIMERS_NEVER) has come.
 * True when it is fd. Not from within a callback. */
bool io_loop_wait(struct io_loop *loop, uint64_t until_ns, int fd);
/* Go on until done says so after a turn, for at most so long, or until io_loop_stop. */
void io_loop_run_until(struct io_loop *loop, uint32_t ms, bool (*done)(void *arg), void *arg);
/* The same until all layers have finished. */
void io_loop_drain(struct io_loop *loop, uint32_t ms);

/* The end of each turn; see above. fn NULL: none. */
void io_loop_on_turn(struct io_loop *loop, void (*fn)(void *arg), void *arg);

/* Called, on the loop, for each SIGINT, SIGTERM, SIGQUIT and SIGHUP that arrives. Before this they
 * kill as ever. A SIGHUP that whoever started us has ignored (nohup) stays so. */
MUST_USE enum rc io_loop_on_signal(struct io_loop *loop, void (*fn)(void *arg, int signum),
                                   void *arg, struct err *err);

/* Do not block before the next turn: the end of this one left work (for use in on_turn and emit;
 * elsewhere the turn's end is still to come anyway). */
void io_loop_again(struct io_loop *loop);

struct env *io_loop_env(struct io_loop *loop); /* lives as long as the loop */
const struct io_stats *io_loop_stats(const struct io_loop *loop);

#endif
