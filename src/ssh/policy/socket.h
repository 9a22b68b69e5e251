/* socket - what the server's settings say about an account's forwards to Unix sockets.
 *
 * The keeper asks this itself, so that the settings hold even if the hub's own check is bypassed.
 */
#ifndef MOAT_SSH_POLICY_SOCKET_H
#define MOAT_SSH_POLICY_SOCKET_H

#include "ssh/policy/account.h"

/* Apply DisableForwarding, AllowTcpForwarding, AllowStreamLocalForwarding and the Permit… lists of
 * sshd_config, with the code that the hub uses. Only the addresses and the port of `from` count.
 * RC_PERMISSION: err has the hub's refusal. */
MUST_USE enum rc permit_socket(const struct sshconf_server *server, const struct permit_account *a,
                               struct sshconf_connection from, enum sshconf_permit_use use,
                               const char *path, struct err *err);

#endif
