/* binary_size - writes sizes in the units of the access file, which are powers of 1024. */
#ifndef MOAT_CORE_TEXT_BINARY_SIZE_H
#define MOAT_CORE_TEXT_BINARY_SIZE_H

#include "core/base/buf.h"

/* Append a size such as 100B, 10M or 4.9K. It is rounded to a tenth if it is not whole. */
void binary_size_append(struct buf *out, uint64_t bytes);

#endif
