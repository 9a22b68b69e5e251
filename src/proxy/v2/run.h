/* run - runs the v2 proxy (proxy/v2/proxy.h) as a configuration says, in the place of a member.
 *
 * All that it stores is DATA-DIR/proxy/cluster, the peer URLs of the members, as etcd does. At a
 * start that file goes before the flags. */
#ifndef MOAT_PROXY_V2_RUN_H
#define MOAT_PROXY_V2_RUN_H

#include "etcd/conf/conf.h"

/* Clients are let in once the members are known, or after so long. */
#define PROXY_FIRST_LOOK_MS 5000u

enum proxy_dir { PROXY_DIR_NEW, PROXY_DIR_MEMBER, PROXY_DIR_PROXY };

/* Whose the data directory is. As in etcd that decides what is run, and --proxy only where it is
 * new. RC_INVALID: it is both. */
MUST_USE enum rc proxy_look_at_dir(const struct conf *conf, enum proxy_dir *out, struct err *err);

/* Serve until a signal ends it; readonly if --proxy says so, else as with --proxy=on. program is as
 * for server_run. */
MUST_USE enum rc proxy_run(const struct conf *conf, const char *program, struct err *err);

#endif
