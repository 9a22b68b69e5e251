/* environment - reads options from environment variables.
 *
 * With the prefix ETCDCTL_, the variable ETCDCTL_SOME_OPTION sets --some-option. As in etcd's
 * pkg/flags, setting both is an error, because one would silently override the other. */
#ifndef MOAT_CORE_CLI_ENVIRONMENT_H
#define MOAT_CORE_CLI_ENVIRONMENT_H

#include "core/cli/command.h"

/* Return the value of a variable, or NULL. This is safe because commands have one thread and never
 * change the environment. */
const char *environment_get(const char *name);

/* Append the name of the environment variable for an option. */
void environment_name(const struct program *p, const char *option, struct buf *out);
/* Return the value of that variable, or NULL if it is not set or empty. */
const char *environment_value(const struct program *p, const char *option);

/* Set the global options of p from envp. A line is appended to warnings for each unrecognized
 * variable. Returns RC_EXISTS if both a variable and its option are set. */
MUST_USE enum rc environment_apply(const struct program *p, struct flag_values *values,
                                   char *const *envp, struct buf *warnings, struct err *err);

#endif
