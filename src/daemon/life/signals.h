/* signals - how a server reacts to signals: they end it cleanly, and the log names them.
 *
 * SIGHUP has two meanings. A terminal sends it when it closes, and then a server that was started
 * there ends. Without a terminal it asks a service to reopen its log files, after logrotate(8) has
 * moved them, and to read its certificates again. */
#ifndef MOAT_DAEMON_LIFE_SIGNALS_H
#define MOAT_DAEMON_LIFE_SIGNALS_H

#include "daemon/log/logger.h"
#include "etcd/conf/conf.h"
#include "net/io/loop.h"

struct signals {
    struct io_loop *loop;
    struct logger *logger;
    const struct conf *conf;
    bool terminal;
    bool ended;                   /* one has asked for the end */
    void (*on_hangup)(void *arg); /* for what else is read again */
    void *arg;
};

/* Call it before there are threads. A start may take long: a SIGHUP for the log files that arrives
 * meanwhile waits for signals_begin, instead of ending the process. */
void signals_prepare(struct signals *s, struct logger *logger, const struct conf *conf);
/* s must not move while the loop runs. */
MUST_USE enum rc signals_begin(struct signals *s, struct io_loop *loop, struct err *err);

#endif
