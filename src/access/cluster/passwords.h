/* passwords - gives users the passwords of a directory, in which each file has a user's name. */
#ifndef MOAT_ACCESS_CLUSTER_PASSWORDS_H
#define MOAT_ACCESS_CLUSTER_PASSWORDS_H

#include "access/cluster/proposal.h"

#define BCRYPT_BYTES_MAX 72u /* servers refuse to set a longer password */

/* Check the files of p->password_dir, if it is set. With `write`, also set each password that
 * differs, and count it in p->passwords_set; authentication must be enabled for that. */
MUST_USE enum rc access_passwords_sync(struct access_proposal *p, bool write, struct err *err);

#endif
