/* wrappers - the rules of TCP wrappers (hosts_access(5)), which Debian's sshd obeys and the hub
 * does not. */
#ifndef MOAT_SSH_CONFIG_WRAPPERS_H
#define MOAT_SSH_CONFIG_WRAPPERS_H

#include "ssh/config/diagnostics.h"

#define SSHCONF_WRAPPERS_DIR "/etc"

/* Warn of the first rule in dir's hosts.deny, and in its hosts.allow, that keeps clients from sshd.
 */
void sshconf_wrappers_review(const char *dir, struct sshconf_notes *notes);

#endif
