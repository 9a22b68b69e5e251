#include "daemon/life/daemon.h"

#include "core/os/notify.h"
#include "core/os/process.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

static void notify(struct daemon *d, const char *state)
{
    enum rc rc = d->opt->unmanaged ? RC_OK : notify_send(state);
    if (rc != RC_OK && d->opt->on_notify_failed)
        d->opt->on_notify_failed(d->opt->arg, state);
    else if (rc != RC_OK)
        log_warn(d->env->log, "server.notify_failed", "state", STR(state), "why", STR(rc_text(rc)));
}

static enum rc serve(struct daemon *d, struct err *err)
{
    const struct daemon_options *opt = d->opt;
    d->env = io_loop_env(d->loop);
    enum rc rc = opt->start(opt->arg, err);
    if (rc == RC_OK && !d->stopping) {
        if (!d->defers_ready)
            notify(d, NOTIFY_READY);
        if (opt->run)
            rc = opt->run(opt->arg, err);
        else
            io_loop_run(d->loop);
        notify(d, NOTIFY_STOPPING);
    }
    return opt->stop(opt->arg, rc == RC_CANCELED ? RC_OK : rc);
}

enum rc daemon_run(struct daemon *d, const struct daemon_options *opt, struct err *err)
{
    struct io_loop_options loop = opt->loop;
    *d = (struct daemon){.opt = opt};
    enum rc rc = opt->log ? logger_open(&d->logger, opt->log, err) : RC_OK;
    if (rc != RC_OK)
        return rc;
    if (opt->log)
        loop.log = &d->logger.log;
    /* Block SIGHUP before there are threads, so that they inherit the mask. */
    d->has_terminal = !opt->on_signal && process_has_terminal();
    if (!opt->on_signal && !d->has_terminal)
        process_mask_signal(SIG_BLOCK, SIGHUP);
    if (!opt->unmanaged)
        d->fd_limit = process_raise_fd_limit();
    if (opt->lock_memory)
        rc = process_lock_memory(err);
    if (rc == RC_OK && opt->prepare)
        rc = opt->prepare(opt->arg, err);
    if (rc == RC_OK && opt->log)
        rc = logger_start(&d->logger, err);
    if (rc == RC_OK)
        rc = io_loop_new(&loop, &d->loop, err);
    if (rc == RC_OK) {
        rc = serve(d, err);
        io_loop_free(d->loop);
    }
    logger_fini(&d->logger);
    return rc;
}

static void on_signal(void *arg, int signum)
{
    struct daemon *d = arg;
    char name[16];
    snprintf(name, sizeof(name), "SIG%s", sigabbrev_np(signum));
    if (signum != SIGHUP || d->has_terminal) {
        log_info(&d->logger.log, "server.signal", "number", I64(signum)); /* as in release 0.1 */
        log_info(&d->logger.log, "received signal; shutting down", "signal", STR(name));
        daemon_stop(d);
        return;
    }
    size_t n = logger_reopen(&d->logger);
    log_info(&d->logger.log, "server.log_reopened", "signal", STR(name), "files", U64(n));
    if (d->opt->reload)
        d->opt->reload(d->opt->arg);
}

enum rc daemon_catch_signals(struct daemon *d, struct err *err)
{
    if (d->opt->on_signal)
        return io_loop_on_signal(d->loop, d->opt->on_signal, d->opt->arg, err);
    enum rc rc = io_loop_on_signal(d->loop, on_signal, d, err);
    process_mask_signal(SIG_UNBLOCK, SIGHUP);
    return rc;
}

void daemon_notify_ready(struct daemon *d)
{
    if (d->defers_ready)
        notify(d, NOTIFY_READY);
    d->defers_ready = false;
}

void daemon_stop(struct daemon *d)
{
    d->stopping = true;
    io_loop_stop(d->loop);
}
