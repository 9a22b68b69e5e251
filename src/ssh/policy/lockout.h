/* lockout - does a configuration shut everybody out on this machine? This adds to
 * ssh/config/usable.h the causes that depend on the machine's accounts, groups and files. */
#ifndef MOAT_SSH_POLICY_LOCKOUT_H
#define MOAT_SSH_POLICY_LOCKOUT_H

#include "ssh/config/server.h"

/* RC_PERMISSION: nobody can log in, and no Match block lifts the cause. The line goes to `at`,
 * which borrows from s.
 *
 * It reads files and asks the directory services, so it may block. A service need not list all of
 * its accounts, so a pattern is assumed to match one, and so is a name whose look-up fails. */
MUST_USE enum rc permit_lockout_check(const struct sshconf_server *s, struct sshconf_at *at,
                                      struct err *err);

#endif
