/* read - reads entries from the WAL segments while another thread appends to them. */
#ifndef MOAT_DB_WAL_READ_H
#define MOAT_DB_WAL_READ_H

#include "db/wal/segment.h"

/* Call fn for each durable entry from index `first` on, in order, until fn returns false. A body is
 * valid only during its call. Returns RC_NOT_FOUND if `first` was trimmed, and RC_END if fn
 * returned true for every entry. */
MUST_USE enum rc segments_visit(struct segments *s, uint64_t first,
                                bool (*fn)(void *arg, const struct wal_entry *e), void *arg);

/* Implement wal_read (see wal.h). */
MUST_USE enum rc segments_read(struct segments *s, uint64_t first, size_t max_bytes,
                               struct wal_read *out);

#endif
