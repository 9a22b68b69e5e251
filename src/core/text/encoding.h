/* encoding - undoes the differences between editors and operating systems in a text file. */
#ifndef MOAT_CORE_TEXT_ENCODING_H
#define MOAT_CORE_TEXT_ENCODING_H

#include "core/base/buf.h"

/* Append text, which is UTF-8 or UTF-16 and begins with an ASCII character or a byte-order mark, as
 * UTF-8 without the mark and with LF line endings. Malformed UTF-16 becomes a byte that is invalid
 * in UTF-8. The text may hold secrets: no copy is left in freed memory. */
void encoding_normalize(struct slice text, struct buf *out);

#endif
