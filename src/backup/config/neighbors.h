/* neighbors - finds the files beside backup.yaml that suggested commands name. No file is read.
 *
 * config_path is "" if there is no backup.yaml. The caller frees each result. */
#ifndef MOAT_BACKUP_CONFIG_NEIGHBORS_H
#define MOAT_BACKUP_CONFIG_NEIGHBORS_H

#include "backup/config/config.h"

/* Return the path of the restore.key beside config_path, quoted for the shell, or NULL if that file
 * does not exist. Without a backup.yaml, look where backup_config_find looks. */
MUST_USE char *backup_neighbor_key(const char *config_path);

/* Return the shell command that loads the backup.env beside config_path, if that can fix the
 * failure `rc` of a request to c's target. Otherwise return NULL. */
MUST_USE char *backup_neighbor_credentials(const struct backup_config *c, const char *config_path,
                                           enum rc rc);

#endif
