/* text - times in JSON, byte for byte as etcd 3.4 (Go's encoding/json) prints them. */
#ifndef MOAT_DB_V2STORE_TEXT_H
#define MOAT_DB_V2STORE_TEXT_H

#include "core/base/buf.h"

/* Nanoseconds since 1970 as RFC 3339 in UTC, with its quotes, and without zeros at the end of the
 * fraction. */
void v2_text_time(struct buf *out, int64_t ns);

#endif
