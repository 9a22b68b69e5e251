/* resolve - turns the values of all flags into a configuration: defaults, conflicts, unsupported
 * features.
 *
 * The checks are in etcd's order (embed.Config.Validate), so that of several mistakes the same one
 * is reported; moat's own checks come last. */
#ifndef MOAT_ETCD_CONF_RESOLVE_H
#define MOAT_ETCD_CONF_RESOLVE_H

#include "etcd/conf/source.h"

/* Fill out, which is {0}. On failure it may be half filled: conf_fini it. Adds to values->notes. */
MUST_USE enum rc conf_resolve(struct conf_values *values, struct conf *out, struct err *err);

#endif
