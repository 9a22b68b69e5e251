/* usable - checks whether a hub configuration allows any login at all. A setting counts as an
 * obstacle only if no Match block overrides it. */
#ifndef MOAT_SSH_CONFIG_USABLE_H
#define MOAT_SSH_CONFIG_USABLE_H

#include "ssh/config/server.h"

/* Return RC_INVALID if the configured algorithms and authentication methods make every login
 * impossible. The hub rejects such a file. */
MUST_USE enum rc sshconf_check_methods(const struct sshconf_server *s, struct err *err);
/* Return RC_INVALID if HostKeyAlgorithms matches none of the host keys and certificates. `key`
 * returns the blob at an index, or an empty slice after the last one. */
MUST_USE enum rc sshconf_check_host_keys(const struct sshconf_server *s,
                                         struct slice (*key)(const void *arg, size_t number),
                                         const void *arg, struct err *err);
/* Return RC_PERMISSION if an access rule denies every user. The hub still applies such a
 * configuration, because keeping the previous one would admit users whom the administrator wants to
 * exclude. The rule's location is stored in *at and is not part of err. */
MUST_USE enum rc sshconf_check_access(const struct sshconf_server *s, struct sshconf_at *at,
                                      struct err *err);

#endif
