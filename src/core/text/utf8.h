/* utf8 - validates and encodes UTF-8. */
#ifndef MOAT_CORE_TEXT_UTF8_H
#define MOAT_CORE_TEXT_UTF8_H

#include "core/base/buf.h"

/* Return true if s is valid UTF-8 (RFC 3629): no overlong forms, no surrogates, and nothing above
 * U+10FFFF. */
bool utf8_valid(struct slice s);
/* Return the length of the first character of s, or 0 if it is malformed. s must not be empty. */
size_t utf8_len(struct slice s);
/* Append the UTF-8 encoding of c, which must be a valid code point. */
void utf8_append(uint32_t c, struct buf *out);

#endif
