/* wrappers - warns about TCP wrappers rules (hosts_access(5)), which Debian's sshd obeys but the
 * hub ignores. */
#ifndef MOAT_SSH_CONFIG_WRAPPERS_H
#define MOAT_SSH_CONFIG_WRAPPERS_H

#include "ssh/config/diagnostics.h"

#define SSHCONF_WRAPPERS_DIR "/etc"

/* Add a warning for the first rule that denies clients access to sshd in each of dir/hosts.deny and
 * dir/hosts.allow. */
void sshconf_wrappers_review(const char *dir, struct sshconf_notes *notes);

#endif
