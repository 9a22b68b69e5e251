/* key_file - reads and writes restore.key, an age identity file (core/age/identity_file.h). */
#ifndef MOAT_BACKUP_SEAL_KEY_FILE_H
#define MOAT_BACKUP_SEAL_KEY_FILE_H

#include "backup/seal/keys.h"

/* Add the identities in text to k->identities. Fails if there is none; err then gives only the
 * reason, such as what kind of file this is instead, and never quotes a secret. */
MUST_USE enum rc key_file_parse(struct slice text, struct backup_keys *k, struct err *err);

/* Append the text of a key file. `location` is the backup's URL with any flags that reach it. Free
 * out with secret_buf_fini. */
void key_file_format(const struct age_identity *id, const char *location, struct buf *out);

/* Append the `location` from the comments of a key file, or nothing if the comments lack it. The
 * result is not verified, and is only for messages. */
void key_file_location(struct slice text, struct buf *out);

#endif
