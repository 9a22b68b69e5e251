/* limits_document - validates the limits document (db/state/limits.h) and puts it in order.
 *
 * A valid document has its users sorted by name and their limits by kind, without duplicates, so
 * equal settings have equal bytes. The functions are pure. */
#ifndef MOAT_DB_STATE_LIMITS_DOCUMENT_H
#define MOAT_DB_STATE_LIMITS_DOCUMENT_H

#include "core/base/err.h"
#include "wire/etcd.h"

/* Sort the document, and drop the users that set nothing. Fails with RC_INVALID if it
 * is not valid even then. */
MUST_USE enum rc limits_document_normalize(struct pb_limits_document *d, struct err *err);
/* Return true if the document sets nothing. */
bool limits_document_is_empty(const struct pb_limits_document *d);

/* Decode a log entry's body or the stored row, and check that its document is valid. out points
 * into `in` and the arena. Returns RC_MALFORMED otherwise. */
MUST_USE enum rc limits_document_parse(struct slice in, struct arena *arena,
                                       struct pb_limits_set_request *out);

#endif
