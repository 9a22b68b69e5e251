/* lockout - checks whether a configuration prevents all logins on this machine. It extends
 * ssh/config/usable.h with the causes that depend on local accounts, groups and files. */
#ifndef MOAT_SSH_POLICY_LOCKOUT_H
#define MOAT_SSH_POLICY_LOCKOUT_H

#include "ssh/config/server.h"

/* Return RC_PERMISSION if nobody can log in and no Match block overrides the cause. The location of
 * the responsible line is stored in *at, which borrows from s.
 *
 * This reads files and queries directory services, so it may block. A directory service may not
 * enumerate all its accounts, so any pattern is assumed to match some account, as is any name whose
 * lookup fails. */
MUST_USE enum rc permit_lockout_check(const struct sshconf_server *s, struct sshconf_at *at,
                                      struct err *err);

#endif
