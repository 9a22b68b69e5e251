/* utf8 - checks and writes UTF-8. */
#ifndef MOAT_CORE_TEXT_UTF8_H
#define MOAT_CORE_TEXT_UTF8_H

#include "core/base/buf.h"

/* RFC 3629: no overlong forms, no surrogates, nothing above U+10FFFF. */
bool utf8_valid(struct slice s);
/* The length of the character at s, which is not empty; 0: it is malformed. */
size_t utf8_len(struct slice s);
/* Append the character c, a valid code point. */
void utf8_append(uint32_t c, struct buf *out);

#endif
