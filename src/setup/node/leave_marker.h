/* leave_marker - the file `left`, which records that `moat leave` has cleared a directory.
 *
 * The CA and the recovery key stay in place for a restore, because the CA may have revocations that
 * the backup lacks. The marker allows a new cluster to set both aside. */
#ifndef MOAT_SETUP_NODE_LEAVE_MARKER_H
#define MOAT_SETUP_NODE_LEAVE_MARKER_H

#include "setup/node/node.h"

/* Record that the member leaves. unused_ca is a CA directory that no cluster needs, or NULL. */
MUST_USE enum rc leave_marker_write(struct node *n, const char *unused_ca);
bool leave_marker_exists(struct node *n);
/* Return true if the directory holds that unused CA, and nothing has used the CA since. */
bool leave_marker_names_ca(struct node *n, const char *dir);
void leave_marker_remove(struct node *n);

#endif
