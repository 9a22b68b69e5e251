/* server - `moat server`: runs one cluster member, from its configuration to a clean shutdown. */
#ifndef MOAT_SERVER_RUN_SERVER_H
#define MOAT_SERVER_RUN_SERVER_H

#include "core/base/err.h"
#include "etcd/conf/conf.h"

/* Run the server until a signal stops it (RC_OK) or a fatal error occurs (err then has the
 * message). program is the name by which moat was invoked, for the startup summary; NULL suppresses
 * the summary. */
MUST_USE enum rc server_run(struct conf *conf, const char *program, struct err *err);

#endif
