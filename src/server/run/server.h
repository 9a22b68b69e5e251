/* server - `moat server`: everything put together, from configuration to a clean stop. */
#ifndef MOAT_SERVER_RUN_SERVER_H
#define MOAT_SERVER_RUN_SERVER_H

#include "core/base/err.h"
#include "etcd/conf/conf.h"

/* Run until a signal ends it (RC_OK), or until something makes going on impossible: err then has
 * the sentence. program: as announce_ready has it. */
MUST_USE enum rc server_run(struct conf *conf, const char *program, struct err *err);

#endif
