/* target - checks that the argument of `moat probe` names exactly one server. */
#ifndef MOAT_ACCESS_PROBE_TARGET_H
#define MOAT_ACCESS_PROBE_TARGET_H

#include "core/base/err.h"

#include <stdbool.h>

bool probe_target_is_ssh(const char *url);

/* Accept [http[s]://]HOST:PORT, unix[s]://PATH and ssh://[ACCOUNT@]HOST[:PORT]. Returns RC_INVALID
 * for anything else, including every list, range or wildcard of hosts or ports. */
MUST_USE enum rc probe_target_check(const char *url, struct err *err);

#endif
