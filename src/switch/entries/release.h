/* release - the differences between etcd's patch releases that matter to a switch. */
#ifndef MOAT_SWITCH_ENTRIES_RELEASE_H
#define MOAT_SWITCH_ENTRIES_RELEASE_H

#include "core/base/slice.h"

#define RELEASE_CHECKS_LOGINS "3.4.42, 3.5.28 and 3.6.9" /* for messages */

struct release {
    unsigned minor; /* 0 if the version is unknown */
    uint64_t patch;
};

/* Parse a version such as "3.5.9" or "3.6.0-rc.1". */
struct release release_parse(struct slice version);

/* Return true if the release authorizes the operations of nested transactions, and proposes no
 * alarm, compaction, downgrade or lease request for a client without a login. */
bool release_checks_logins(struct release r);
/* Return true if root may revoke a lease with an old auth revision. */
bool release_accepts_outdated_revoke(struct release r);

#endif
