/* base64 - encodes and decodes base64 (RFC 4648). The decoder also accepts the URL-safe
 * alphabet. */
#ifndef MOAT_CORE_BASE_BASE64_H
#define MOAT_CORE_BASE_BASE64_H

#include "core/base/buf.h"
#include "core/base/rc.h"

/* Append the base64 encoding of `in`, with the standard alphabet and padding. */
void base64_encode(struct slice in, struct buf *out);

/* Append the decoded bytes, following the rules of Go's protojson. The URL-safe alphabet is used if
 * `in` contains one of its characters. Padding is required unless the length shows that the input
 * is unpadded. Line breaks and unused bits are ignored. On RC_MALFORMED, some bytes may already
 * have been appended. */
MUST_USE enum rc base64_decode(struct slice in, struct buf *out);

#endif
