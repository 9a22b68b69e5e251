/* leftovers - the CA and the recovery key after `moat leave`.
 *
 * Both stay in place for a restore, because the CA may have revocations that the backup lacks. The
 * file `left` allows another cluster to set them aside. */
#ifndef MOAT_SETUP_NODE_LEFTOVERS_H
#define MOAT_SETUP_NODE_LEFTOVERS_H

#include "setup/node/node.h"

/* Record that the member leaves. unused_ca is a CA directory that no cluster needs, or NULL. */
MUST_USE enum rc leftovers_note(struct node *n, const char *unused_ca);
bool leftovers_exist(struct node *n);
/* Return true if the directory holds that unused CA, and nothing has used the CA since. */
bool leftovers_name_ca(struct node *n, const char *dir);
void leftovers_forget(struct node *n);

#endif
