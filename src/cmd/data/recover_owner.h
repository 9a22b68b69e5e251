/* recover_owner - switches root's `moat recover` to the account that owns the database.
 *
 * The server must be able to open the new files, and another account's files must not be processed
 * with root's privileges. */
#ifndef MOAT_CMD_DATA_RECOVER_OWNER_H
#define MOAT_CMD_DATA_RECOVER_OWNER_H

#include "doctor/machine/local_member.h"
#include "setup/command/account.h"

/* If the caller is not root, set *out to {0}. */
MUST_USE enum rc recover_find_owner(const struct local_member *m, struct account *out,
                                    struct err *err);
/* The owner's process does not get root's working directory, so the paths in *m may change. It can
 * read one line of input if `prompts` is set. */
MUST_USE enum rc recover_become_owner(const struct account *owner, struct local_member *m,
                                      bool prompts, struct err *err);

#endif
