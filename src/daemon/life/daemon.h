/* daemon - starts, runs and stops a long-running process: a server, a proxy or the hub.
 *
 * daemon_run opens the log, sets the process limits, creates the event loop, notifies the service
 * manager and frees everything again. Each program adds its own steps as callbacks.
 *
 * By default SIGINT, SIGTERM and SIGQUIT stop the daemon. SIGHUP stops a daemon that has a
 * terminal, because it means that the terminal has closed. Without a terminal, SIGHUP reopens the
 * log files (for logrotate(8)) and calls the reload callback. */
#ifndef MOAT_DAEMON_LIFE_DAEMON_H
#define MOAT_DAEMON_LIFE_DAEMON_H

#include "daemon/log/logger.h"
#include "net/io/loop.h"

/* The callbacks are listed in the order in which they run. Only start and stop are required. */
struct daemon_options {
    /* The etcd-style log to open. If this is NULL, the program keeps a log of its own and must set
     * on_signal. */
    const struct logger_options *log;
    /* event loop options; loop.log is replaced by the etcd-style log, if one is opened */
    struct io_loop_options loop;
    bool lock_memory; /* keep the process's memory out of swap */
    bool unmanaged;   /* do not raise the open file limit or notify the service manager */
    void *arg;        /* passed to every callback */

    /* Called before the event loop and its threads exist, so it may fork. */
    enum rc (*prepare)(void *arg, struct err *err);
    /* Open files and listeners, and call daemon_catch_signals. Return RC_CANCELED if a signal
     * interrupted the start; the daemon then stops without an error. */
    enum rc (*start)(void *arg, struct err *err);
    /* Serve until the daemon must stop. The default runs the event loop until it is stopped. */
    enum rc (*run)(void *arg, struct err *err);
    /* Release what start opened. Called whenever start was called, even if start failed. rc is the
     * result so far, and the return value is the result of daemon_run. */
    enum rc (*stop)(void *arg, enum rc rc);

    void (*reload)(void *arg);                /* called on SIGHUP, after the log is reopened */
    void (*on_signal)(void *arg, int signum); /* replaces the default signal handling */
    /* Replaces the warning that is logged when the service manager cannot be notified. */
    void (*on_notify_failed)(void *arg, const char *state);
};

struct daemon {
    const struct daemon_options *opt;
    struct logger logger;
    struct io_loop *loop; /* valid from the start callback to the stop callback */
    struct env *env;      /* the event loop's environment */
    uint64_t fd_limit;    /* the maximum number of open files; 0 if the daemon is unmanaged */
    bool has_terminal;
    bool defers_ready; /* the start callback sets it, and calls daemon_notify_ready later */
    bool stopping;     /* daemon_stop has been called */
};

/* Run the daemon until it stops. If daemon_stop is called during the start, the daemon never
 * reports that it is ready, and the run callback is skipped. */
MUST_USE enum rc daemon_run(struct daemon *d, const struct daemon_options *opt, struct err *err);
/* Start handling signals on the event loop. Before this call, a signal kills the process. The
 * exception is SIGHUP in a daemon without a terminal, which is delayed until this call. */
MUST_USE enum rc daemon_catch_signals(struct daemon *d, struct err *err);
/* Notify the service manager now, if `defers_ready` is set. */
void daemon_notify_ready(struct daemon *d);
/* Ask the daemon to stop: set d->stopping and interrupt the event loop. */
void daemon_stop(struct daemon *d);

#endif
