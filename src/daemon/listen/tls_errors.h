/* tls_errors - what the log and the metrics say of those whom TLS does not let in: etcd's words,
 * whose certificate it was, which rule that is, and what helps. */
#ifndef MOAT_DAEMON_LISTEN_TLS_ERRORS_H
#define MOAT_DAEMON_LISTEN_TLS_ERRORS_H

#include "core/env/env.h"
#include "core/env/log_limit.h"
#include "etcd/conf/conf.h"
#include "net/tls/failure.h"

#define TLS_ERRORS_LINES_MAX 50u /* are logged in a second; further ones are counted */

struct refusals {
    struct env *env;
    const struct conf_tls *conf;
    const char *endpoint; /* "client" or "peer" */
    const char *flags;    /* "--" or "--peer-": how the names of its flags begin */
    const char *suites;   /* the flag for cipher suites; NULL: the server's */
    struct log_window window;
    uint64_t counts[TLS_FAULT_COUNT];
};

void tls_errors_add(struct refusals *r, struct slice address, const struct tls_failure *f);
/* Append the samples of moat_tls_refused_total. */
void tls_errors_metrics(const struct refusals *r, struct buf *out);

#endif
