/* progress_text - describes how far a long operation has come. */
#ifndef MOAT_CORE_TEXT_PROGRESS_TEXT_H
#define MOAT_CORE_TEXT_PROGRESS_TEXT_H

#include "core/base/buf.h"

/* Append a text such as "38 MB of 150 MB (25%, about 23 s left)". `unit` is a plural such as
 * "revisions", or NULL for bytes. The total is omitted if it is 0 or less than `done`, and the
 * parenthesis also if left_s is negative. */
void progress_text(const char *unit, uint64_t done, uint64_t total, double left_s, struct buf *out);

/* Return the seconds that `rest` will take if `done` took elapsed_ns, or -1 if done is 0. */
double progress_estimate_s(uint64_t done, uint64_t elapsed_ns, uint64_t rest);

#endif
