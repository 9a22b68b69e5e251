/* base64 - RFC 4648, both alphabets. */
#ifndef MOAT_CORE_BASE_BASE64_H
#define MOAT_CORE_BASE_BASE64_H

#include "core/base/buf.h"
#include "core/base/rc.h"

/* Append the standard form of in, padded. */
void base64_encode(struct slice in, struct buf *out);

/* Append the decoded bytes. The rules are those of Go's protojson: the URL alphabet if `in` has one
 * of its letters; padding, unless the length shows that there is none; line ends are skipped,
 * unused bits ignored. RC_MALFORMED, possibly with something appended. */
MUST_USE enum rc base64_decode(struct slice in, struct buf *out);

#endif
