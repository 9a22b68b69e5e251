/* diff_ssh - the differences between the SSH rights of two access files. */
#ifndef MOAT_ACCESS_CLUSTER_DIFF_SSH_H
#define MOAT_ACCESS_CLUSTER_DIFF_SSH_H

#include "access/cluster/diff.h"
#include "access/file/file.h"

/* Add the logins and addresses that only one of the files lists. A changed `hub:` section counts as
 * a gain. Keys are compared by fingerprint. If a key file cannot be read, they are compared as they
 * are written instead, and `inexact` gets the reason. */
void access_diff_ssh(struct access_diff *d, const struct access_file *before,
                     const struct access_file *after, struct err *inexact);

#endif
