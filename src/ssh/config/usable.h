/* usable - can a hub with this configuration let anybody in? A setting counts as an obstacle only
 * if no Match block lifts it. */
#ifndef MOAT_SSH_CONFIG_USABLE_H
#define MOAT_SSH_CONFIG_USABLE_H

#include "ssh/config/server.h"

/* RC_INVALID: its algorithms and methods leave no way to log in. The hub refuses such a file. */
MUST_USE enum rc sshconf_check_methods(const struct sshconf_server *s, struct err *err);
/* RC_INVALID: HostKeyAlgorithms fits none of the host's keys and certificates. key returns the blob
 * with this number; empty: no more. */
MUST_USE enum rc sshconf_check_host_keys(const struct sshconf_server *s,
                                         struct slice (*key)(const void *arg, size_t number),
                                         const void *arg, struct err *err);
/* RC_PERMISSION: an access rule shuts everybody out. A hub obeys it all the same: to keep an older
 * configuration in force would let in those whom the administrator means to keep out. The
 * line goes to `at`; the other checks begin err with it. */
MUST_USE enum rc sshconf_check_access(const struct sshconf_server *s, struct sshconf_at *at,
                                      struct err *err);

#endif
