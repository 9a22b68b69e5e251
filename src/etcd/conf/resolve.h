/* resolve - builds the configuration from the values of all flags. It applies defaults, and rejects
 * conflicts and unsupported features.
 *
 * The checks run in etcd's order (embed.Config.Validate), so that moat reports the same error as
 * etcd if there are several. moat's own checks come last. */
#ifndef MOAT_ETCD_CONF_RESOLVE_H
#define MOAT_ETCD_CONF_RESOLVE_H

#include "etcd/conf/source.h"

/* Fill out, which must be zeroed, and add messages to values->notes. On failure, out may be partly
 * filled, so call conf_fini on it. */
MUST_USE enum rc conf_resolve(struct conf_values *values, struct conf *out, struct err *err);

#endif
