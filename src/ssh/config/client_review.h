/* client_review - all that is wrong in a client's files, whichever host it concerns. */
#ifndef MOAT_SSH_CONFIG_CLIENT_REVIEW_H
#define MOAT_SSH_CONFIG_CLIENT_REVIEW_H

#include "ssh/config/diagnostics.h"

/* ssh_config. command: the words behind "ssh" of a command line that should mean the same as the
 * file, ending with NULL; or NULL. */
void sshconf_review_client(struct sshconf_lines lines, char *const *command,
                           struct sshconf_notes *notes);

void sshconf_review_known_hosts(struct sshconf_lines lines, struct sshconf_notes *notes);

#endif
