/* snap_write - writes and deletes the snapshot files in etcd's member/snap. */
#ifndef MOAT_SWITCH_DATADIR_SNAP_WRITE_H
#define MOAT_SWITCH_DATADIR_SNAP_WRITE_H

#include "db/state/members.h"
#include "switch/wal/wal.h"

/* Append the v2 store from which etcd 3.4 and 3.5 load the members and the cluster version. */
void snap_encode_store(const struct members *members, const char *version, struct buf *out);
/* Write TERM-INDEX.snap, and sync the directory. etcd ignores the file until the WAL names it. */
MUST_USE enum rc snap_write(struct disk *disk, const char *dir,
                            const struct raftpb_snapshot *snapshot, struct err *err);
/* Delete the .snap and .snap.db files before index, as far as possible. */
void snap_purge(struct disk *disk, const char *dir, uint64_t index);

#endif
