#include "daemon/life/signals.h"

#include "core/os/process.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

static void on_signal(void *arg, int signum)
{
    struct signals *s = arg;
    char name[16];
    snprintf(name, sizeof(name), "SIG%s", sigabbrev_np(signum));
    if (signum == SIGHUP && !s->terminal) {
        size_t n = logger_reopen(s->logger, s->conf->log_outputs.v, s->conf->log_outputs.n);
        log_info(&s->logger->log, "server.log_reopened", "signal", STR(name), "files", U64(n));
        s->on_hangup(s->arg);
        return;
    }
    log_info(&s->logger->log, "received signal; shutting down", "signal", STR(name));
    s->ended = true;
    io_loop_stop(s->loop);
}

static void block_hangup(int how)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGHUP);
    pthread_sigmask(how, &set, NULL);
}

void signals_prepare(struct signals *s, struct logger *logger, const struct conf *conf)
{
    *s = (struct signals){.logger = logger, .conf = conf, .terminal = io_has_terminal()};
    if (!s->terminal)
        block_hangup(SIG_BLOCK);
}

enum rc signals_begin(struct signals *s, struct io_loop *loop, struct err *err)
{
    s->loop = loop;
    enum rc rc = io_loop_on_signal(loop, on_signal, s, err);
    block_hangup(SIG_UNBLOCK);
    return rc;
}
