/* bytes - prints keys and values, which may be any bytes, on a terminal or in JSON. */
#ifndef MOAT_CMD_BACKUP_BYTES_H
#define MOAT_CMD_BACKUP_BYTES_H

#include "core/text/json_write.h"

/* Append the bytes as they are if they form one printable word, and otherwise in double quotes with
 * Go's escapes. */
void backup_print_word(struct slice bytes, struct buf *out);
/* Append the member `name` as a string if the bytes are UTF-8, and otherwise the member
 * `name`_base64. */
void backup_json_bytes(struct json_writer *w, const char *name, struct slice bytes);

#endif
