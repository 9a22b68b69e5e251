/* client_review - reports mistakes in ssh_config and known_hosts files, for all hosts that they
 * mention. */
#ifndef MOAT_SSH_CONFIG_CLIENT_REVIEW_H
#define MOAT_SSH_CONFIG_CLIENT_REVIEW_H

#include "ssh/config/diagnostics.h"

/* Add notes about mistakes in an ssh_config file. `command` is optional: the NULL-terminated
 * arguments of an ssh command line that should be equivalent to the file. */
void sshconf_review_client(struct sshconf_lines lines, char *const *command,
                           struct sshconf_notes *notes);

void sshconf_review_known_hosts(struct sshconf_lines lines, struct sshconf_notes *notes);

#endif
