/* socket - checks an account's Unix socket forward against sshd_config.
 *
 * The monitor (the privileged helper) runs this check itself, so the settings are enforced even if
 * the hub's main process is compromised. */
#ifndef MOAT_SSH_POLICY_SOCKET_H
#define MOAT_SSH_POLICY_SOCKET_H

#include "ssh/policy/account.h"

/* Apply DisableForwarding, AllowTcpForwarding, AllowStreamLocalForwarding and the Permit… lists of
 * sshd_config, using the same code as the hub. Only the addresses and the port of `from` are used.
 * On RC_PERMISSION, err has the hub's denial message. */
MUST_USE enum rc permit_socket(const struct sshconf_server *server, const struct permit_account *a,
                               struct sshconf_connection from, enum sshconf_permit_use use,
                               const char *path, struct err *err);

#endif
