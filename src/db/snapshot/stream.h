/* stream - makes a snapshot for etcd, a bbolt file (src/db/bbolt), piece by piece while it is sent.
 *
 * It shows the state of one moment, although no view of storage stays open for longer than a step.
 * The first step copies everything except the key space (leases, users …, which is little) and
 * records the revision. Rows of table `key` up to that revision do not change as long as nothing is
 * swept, which the caller must ensure (kv_hold_sweep). So all later steps see the same rows, each
 * through its own view. They first count the rows, since the file begins with its size, and then
 * write them. Memory is needed only for the copy and one piece. */
#ifndef MOAT_DB_SNAPSHOT_STREAM_H
#define MOAT_DB_SNAPSHOT_STREAM_H

#include "core/base/buf.h"
#include "db/snapshot/rows.h"

#define SNAPSHOT_PIECE_BYTES (256u << 10) /* written in one step, plus up to one row */
#define SNAPSHOT_COUNT_ROWS  8192u        /* counted in one step */

struct snapshot_stream;

/* Make a snapshot of the storage, with the member and version from src; src's view is not used.
 * What src points to must outlive the stream. Whole pages are appended to *out, which may be
 * emptied between steps. */
struct snapshot_stream *snapshot_stream_new(struct storage *storage,
                                            const struct snapshot_source *src, struct buf *out);
void snapshot_stream_free(struct snapshot_stream *s);

/* Run one step, in a worker. It writes something once all rows are counted. RC_END: the snapshot is
 * complete. RC_CORRUPT: stored data are damaged. Other errors come with a sentence. */
MUST_USE enum rc snapshot_stream_step(struct snapshot_stream *s, struct err *err);

/* Size of the whole file in bytes; 0 while it is counting. */
uint64_t snapshot_stream_size(const struct snapshot_stream *s);

#endif
