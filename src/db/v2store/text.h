/* text - formats times for v2 JSON responses, byte for byte as etcd 3.4 (Go's encoding/json)
 * does. */
#ifndef MOAT_DB_V2STORE_TEXT_H
#define MOAT_DB_V2STORE_TEXT_H

#include "core/base/buf.h"

/* Append a time, given in nanoseconds since 1970, as a quoted RFC 3339 string in UTC. Trailing
 * zeros of the fractional seconds are omitted. */
void v2_text_time(struct buf *out, int64_t ns);

#endif
