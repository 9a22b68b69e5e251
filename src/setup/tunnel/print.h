/* print - shows invitations to people, or with -w json to programs (setup/command/output.h). */
#ifndef MOAT_SETUP_TUNNEL_PRINT_H
#define MOAT_SETUP_TUNNEL_PRINT_H

#include "setup/tunnel/inviter.h"

/* Print the command for the invited device: `moat join`, or OpenSSH's if key_file is set. */
void print_invitation(struct inviter *v, const char *key_file);
const char *print_ssh_command(struct setup *s, const struct tunnel_token *t, const char *key_file);
void print_records(struct setup *s, struct enrol_store *store); /* unlocks the store */
void print_removal(struct setup *s, const char *name);          /* only with -w json */

#endif
