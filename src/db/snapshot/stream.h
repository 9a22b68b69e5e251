/* stream - produces an etcd snapshot, which is a bbolt file (src/db/bbolt), in steps while it is
 * sent.
 *
 * The snapshot is consistent, although each step opens and closes its own view of storage. The
 * first step records the revision and copies everything except the key space (leases, users and
 * other small tables). Rows of table `key` up to that revision do not change unless compaction
 * deletes them, which the caller must prevent with kv_hold_sweep. The later steps first count those
 * rows, because the file begins with its size, and then write them. Memory is needed only for the
 * copy and for one step's output. */
#ifndef MOAT_DB_SNAPSHOT_STREAM_H
#define MOAT_DB_SNAPSHOT_STREAM_H

#include "core/base/buf.h"
#include "core/crypto/digest.h"
#include "db/snapshot/rows.h"

/* Bytes that one snapshot_stream_step writes. The step may exceed this by one row. */
#define SNAPSHOT_PIECE_BYTES (256u << 10)
/* Number of rows that one snapshot_stream_step counts while it computes the snapshot's size. */
#define SNAPSHOT_COUNT_ROWS 8192u

struct snapshot_stream;

/* Begin a snapshot of the storage, with the member and version from src; src->view is not used. The
 * memory that src points to must outlive the stream. Whole pages are appended to *out, which the
 * caller may empty between steps. */
struct snapshot_stream *snapshot_stream_new(struct storage *storage,
                                            const struct snapshot_source *src, struct buf *out);
/* Leave the bucket `key` empty. Call this before the first step. Such a snapshot needs no
 * kv_hold_sweep. */
void snapshot_stream_omit_keys(struct snapshot_stream *s);
void snapshot_stream_free(struct snapshot_stream *s);

/* Run one step on a worker thread. Output begins once all rows have been counted. Returns RC_END
 * when the snapshot is complete, or RC_CORRUPT if the stored data is damaged. Errors set a
 * message in err. */
MUST_USE enum rc snapshot_stream_step(struct snapshot_stream *s, struct err *err);

/* Return the size of the whole file in bytes, or 0 while the rows are still being counted. */
uint64_t snapshot_stream_size(const struct snapshot_stream *s);

/* Return the snapshot's revision, or its applied index. They are known after the first step. */
int64_t snapshot_stream_revision(const struct snapshot_stream *s);
uint64_t snapshot_stream_index(const struct snapshot_stream *s);
/* Return a SHA-256 of the users, roles, leases, limits, alarms and the v2 store. It does not depend
 * on the member, the keys, or the remaining TTL of a lease. It is known after the first step, and
 * only with snapshot_stream_omit_keys. */
struct slice snapshot_stream_digest(const struct snapshot_stream *s);

#endif
