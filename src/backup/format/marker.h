/* marker - the object BACKUP_MARKER_NAME, which says whose backup a target holds. */
#ifndef MOAT_BACKUP_FORMAT_MARKER_H
#define MOAT_BACKUP_FORMAT_MARKER_H

#include "backup/format/object.h"

#define BACKUP_MARKER_MAX (64u << 10) /* bytes of the whole object */

/* Append the complete object to out. It records keys->plaintext, the recipients and both verify
 * keys. */
void backup_marker_sign(const struct backup_keys *keys, int64_t now_ms, struct buf *out);

/* Read a marker, and set `plaintext`, the recipients, the verify keys and can_verify in *out; the
 * rest of *out is zeroed. The signature is verified with the marker's own key, which detects damage
 * but not forgery, so the caller must compare out->writer_verify with a key that it trusts. Returns
 * RC_VERSION if the marker has a newer format, and RC_CORRUPT if it is damaged. */
MUST_USE enum rc backup_marker_open(struct slice bytes, struct backup_keys *out, struct err *err);

#endif
