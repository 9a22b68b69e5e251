/* pki_dir - what a server derives from its --pki directory before it starts. */
#ifndef MOAT_SERVER_RUN_PKI_DIR_H
#define MOAT_SERVER_RUN_PKI_DIR_H

#include "etcd/conf/conf.h"

/* Refuse a directory that was not issued with --profile member. If no client URL was given, change
 * the default URLs in conf to ones that the member's certificate covers:
 *
 *   the certificate covers localhost,    the first of these is served and advertised
 *   127.0.0.1 or ::1
 *   otherwise                            all its hosts are advertised; the server listens on those
 *                                        that are addresses of this machine, or else on 0.0.0.0
 *
 * A certificate that cannot be read is left to daemon/listen/auto_tls.h, which may have an earlier
 * one. */
MUST_USE enum rc pki_dir_apply(struct conf *conf, struct err *err);

#endif
