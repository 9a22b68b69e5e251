/* config - writes a new member's moat.yaml. */
#ifndef MOAT_SETUP_NODE_CONFIG_H
#define MOAT_SETUP_NODE_CONFIG_H

#include "setup/node/node.h"

/* Return true if the file has exactly the settings that the Debian package installs. */
bool config_is_packaged(const char *path);

/* Return the value of a setting, or "" if the file lacks it or cannot be read. */
const char *config_read_setting(struct setup *s, const char *path, const char *key);
/* Return the file's leader-priority in decimal, or "0" if the file has no valid one. */
const char *config_read_priority(struct setup *s, const char *path);

/* Write moat.yaml. initial_cluster is NULL for the first member. An existing file that differs in
 * more than its list of members is kept under another name. */
MUST_USE enum rc config_write(struct node *n, const char *initial_cluster);

/* Append the text of moat.yaml with its URLs changed to the address of `next`. */
MUST_USE enum rc config_move(struct node *n, const struct plan *next, struct buf *out);

#endif
