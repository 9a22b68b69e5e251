/* inner - declarations that are private to backup/format. */
#ifndef MOAT_BACKUP_FORMAT_INNER_H
#define MOAT_BACKUP_FORMAT_INNER_H

#include "backup/format/object.h"

/* Append the header's line of JSON, with its newline. */
void backup_header_write(const struct backup_header *h, struct buf *out);
/* Parse the line. Returns RC_VERSION if it has another format, and RC_CORRUPT if it is malformed.
 */
MUST_USE enum rc backup_header_parse(struct slice line, struct backup_header *out);

void backup_hex_append(struct buf *out, const uint8_t bytes[BACKUP_DIGEST_LEN]);

/* Set err to say that the object is damaged and why, and return RC_CORRUPT. */
enum rc backup_damaged(struct err *err, const char *name, const char *fmt, ...) PRINTF(3, 4);
/* Set err to say that the object has a newer format, and return RC_VERSION. */
enum rc backup_too_new(struct err *err, const char *name);

#endif
