/* run - runs the v2 proxy (proxy/v2/proxy.h) from a server configuration, instead of a member.
 *
 * As in etcd, the proxy stores only DATA-DIR/proxy/cluster, which lists the members' peer URLs. At
 * startup, that file takes precedence over the flags. */
#ifndef MOAT_PROXY_V2_RUN_H
#define MOAT_PROXY_V2_RUN_H

#include "etcd/conf/conf.h"

/* The proxy accepts clients once it knows the members, or after this timeout. */
#define PROXY_FIRST_REFRESH_MS 5000u

enum proxy_dir { PROXY_DIR_NEW, PROXY_DIR_MEMBER, PROXY_DIR_PROXY };

/* Determine whether the data directory is new, a member's or a proxy's. As in etcd, the result
 * decides whether a member or a proxy runs, and --proxy applies only to a new directory. Returns
 * RC_INVALID if the directory has both member and proxy data. */
MUST_USE enum rc proxy_inspect_dir(const struct conf *conf, enum proxy_dir *out, struct err *err);

/* Run the proxy until a signal arrives. It is read-only with --proxy=readonly, and otherwise
 * behaves as with --proxy=on. `program` has the same meaning as in server_run. */
MUST_USE enum rc proxy_run(const struct conf *conf, const char *program, struct err *err);

#endif
