/* hold - reads the variable that holds the takeover in a switch from etcd.
 *
 * It is not a flag, because etcd must be able to start with the same settings. */
#ifndef MOAT_ETCD_CONF_HOLD_H
#define MOAT_ETCD_CONF_HOLD_H

#include "core/base/err.h"
#include "core/base/slice.h"

#include <stdbool.h>

#define CONF_HOLD_VARIABLE "MOAT_HOLD_TAKEOVER"

/* Set *out if the variable is in envp. The takeover cannot be undone, so an invalid value, an empty
 * value and a misspelled name are errors. */
MUST_USE enum rc conf_read_hold(char *const *envp, bool *out, struct err *err);
/* Return true if a variable or key with this name is probably meant to hold the takeover. */
bool conf_resembles_hold(struct slice name);

#endif
