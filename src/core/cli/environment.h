/* environment - reads options from environment variables.
 *
 * With the prefix ETCDCTL_, --some-option is also ETCDCTL_SOME_OPTION. Setting both is an error,
 * because one of them would silently win (etcd's pkg/flags). */
#ifndef MOAT_CORE_CLI_ENVIRONMENT_H
#define MOAT_CORE_CLI_ENVIRONMENT_H

#include "core/cli/command.h"

/* A variable, or NULL. Safe because there is one thread, which never sets one. */
const char *environment_get(const char *name);

/* The variable of an option. */
void environment_name(const struct program *p, const char *option, struct buf *out);

/* Set the options common to all commands of p from envp. For variables without a meaning a line is
 * added to warnings. RC_EXISTS: both the variable and the option are set. */
MUST_USE enum rc environment_apply(const struct program *p, struct flag_values *values,
                                   char *const *envp, struct buf *warnings, struct err *err);

#endif
