/* checkpoint - writes snapshots in etcd's format, so that etcd's WAL stays short during a long
 * trial, and stores the snapshots that an etcd leader sends. */
#ifndef MOAT_SWITCH_DATADIR_CHECKPOINT_H
#define MOAT_SWITCH_DATADIR_CHECKPOINT_H

#include "db/member/member.h"
#include "switch/wal/wal.h"

/* A checkpoint is due after this much WAL, or this many entries. It copies the whole database, so
 * --snapshot-count shortens the interval only after multiplication. */
#define SWITCH_CHECKPOINT_BYTES   (512u << 20)
#define SWITCH_CHECKPOINT_ENTRIES 1000000u
#define SWITCH_CHECKPOINT_FACTOR  100u

struct switch_checkpoints;

struct switch_checkpoints_options {
    struct env *env;
    const char *snap_dir; /* member/snap */
    struct etcd_wal *wal;
    struct member *member;
    struct storage *storage;
    uint64_t snapshot_count; /* --snapshot-count */
};

struct switch_checkpoints *switch_checkpoints_new(const struct switch_checkpoints_options *opt);
/* Abandon the checkpoint in progress. Call this before freeing the member or the WAL. */
void switch_checkpoints_free(struct switch_checkpoints *c);
/* Call this in each event loop iteration. A checkpoint replaces etcd's own data, so it takes effect
 * only when the member's data is verified up to its index (rafthttp_verified). */
void switch_checkpoints_turn(struct switch_checkpoints *c, uint64_t verified);
/* Return the index of the checkpoint that waits for verification, or 0. */
uint64_t switch_checkpoints_waiting(const struct switch_checkpoints *c);

/* Refuse the database of a leader's snapshot unless the member could start from it. */
MUST_USE enum rc switch_check_snapshot(const char *path, uint64_t index, struct err *err);
/* Durably record a leader's snapshot, whose INDEX.snap.db is already in snap_dir. */
MUST_USE enum rc switch_store_snapshot(struct env *env, const char *snap_dir, struct etcd_wal *wal,
                                       const struct raftpb_snapshot *snapshot, struct err *err);

#endif
