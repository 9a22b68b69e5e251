/* settings - applies a command line and the ETCDCTL_ variables to the settings of a backup.
 *
 * Functions that return an int return 0, or print an error and return the exit status. */
#ifndef MOAT_CMD_BACKUP_SETTINGS_H
#define MOAT_CMD_BACKUP_SETTINGS_H

#include "cmd/backup/common.h"

/* Prepare s: check the arguments and -w, and set s->config to the defaults. */
MUST_USE int backup_session_begin(struct backup_session *s, const struct cli *cli);

/* Read each --key file, and add its identities to *keys. A TLS private key is remembered in
 * *cert_key instead, which is otherwise unchanged. */
MUST_USE int backup_session_read_keys(struct backup_session *s, struct backup_keys *keys,
                                      const char **cert_key);

/* Read the file from --config or backup_config_find into s->config. Returns RC_PERMISSION for a
 * ./backup.yaml that nobody has named, if it belongs to another user and names a command or a
 * file. */
MUST_USE enum rc backup_session_read_config(struct backup_session *s, const char *path,
                                            struct err *err);

/* Override s->config with the variables, the flags and the URL argument. cert_key may be NULL. */
MUST_USE int backup_session_override(struct backup_session *s, const char *cert_key);

/* Append the backup's URL and the --s3-* flags that reach the bucket, quoted. */
void backup_append_location(const struct backup_config *c, struct buf *out);

/* Return the value of the variable for a flag, or NULL if it is not set or empty. */
const char *backup_variable(const char *name);

#endif
