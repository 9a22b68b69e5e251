/* pki_dir - derives a server's settings from its --pki directory before it starts. */
#ifndef MOAT_SERVER_RUN_PKI_DIR_H
#define MOAT_SERVER_RUN_PKI_DIR_H

#include "etcd/conf/conf.h"

/* Reject a --pki directory that was not issued with --profile member. If no client URL was given,
 * replace the default URLs in conf with URLs that the member's certificate covers:
 *
 * - If it covers localhost, 127.0.0.1 or ::1, the first of these is served and advertised.
 * - Otherwise all of its hosts are advertised. The server listens on those that are addresses of
 * this machine, or on 0.0.0.0 if there are none.
 *
 * An unreadable certificate is not an error here: daemon/listen/auto_tls.h handles it, and may have
 * an earlier certificate. */
MUST_USE enum rc pki_dir_apply(struct conf *conf, struct err *err);

#endif
