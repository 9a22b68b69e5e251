/* time_span - prints a length of time for people. */
#ifndef MOAT_CORE_TEXT_TIME_SPAN_H
#define MOAT_CORE_TEXT_TIME_SPAN_H

#include "core/base/buf.h"

/* Append the span in its largest unit that gives at least 2: "45 s", "3 min", "9 h", "80 days". */
void time_span_append(int64_t ms, struct buf *out);

#endif
