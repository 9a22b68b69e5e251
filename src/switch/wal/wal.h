/* wal - reads etcd's write-ahead log (WAL), and appends to it so that etcd can still start on it.
 *
 * The log is the longest gapless run of entries that ends the WAL. Queries see an appended entry at
 * once; QUEUE_WAL writes and syncs it later. All functions run on the event loop thread, and reach
 * the disk only through struct env. */
#ifndef MOAT_SWITCH_WAL_WAL_H
#define MOAT_SWITCH_WAL_WAL_H

#include "core/env/env.h"
#include "switch/raftpb/raftpb.h"

#define ETCD_WAL_SEGMENT_BYTES 64000000u

struct etcd_wal;

struct etcd_wal_owner {
    uint64_t cluster;
    uint64_t member;
};

/* Read and verify the WAL in dir, without changing it. A torn last record is ignored. Returns
 * RC_NOT_FOUND if there is no WAL, and RC_CORRUPT if it is damaged. */
MUST_USE enum rc etcd_wal_open(struct env *env, const char *dir, struct etcd_wal **out,
                               struct err *err);
/* Wait for the write in progress, and drop what was not submitted. Calls no callback. */
void etcd_wal_close(struct etcd_wal *w);

struct etcd_wal_owner etcd_wal_owner(const struct etcd_wal *w);
/* Return the newest hard state, which may not be durable yet. */
struct raftpb_hard_state etcd_wal_hard_state(const struct etcd_wal *w);
/* Return the index of the newest snapshot record at or below the commit index, or 0. */
uint64_t etcd_wal_snapshot_index(const struct etcd_wal *w);

/* In an empty log, the first index is the last index plus one. */
uint64_t etcd_wal_first_index(const struct etcd_wal *w);
uint64_t etcd_wal_last_index(const struct etcd_wal *w);
/* Return the term of an entry, from the first index minus one to the last index; otherwise 0. */
uint64_t etcd_wal_term(const struct etcd_wal *w, uint64_t index);
/* Get an entry of the log, with its data copied into the arena. May read the disk. A failure is
 * also reported to on_error. */
MUST_USE enum rc etcd_wal_entry(struct etcd_wal *w, uint64_t index, struct arena *arena,
                                struct raftpb_entry *out);
/* Return the index of the first configuration change above `after` and up to `last`, or 0. */
uint64_t etcd_wal_next_conf_change(const struct etcd_wal *w, uint64_t after, uint64_t last);
/* Return true if an entry between the newest snapshot and `last` updates this member's peer URLs,
 * or cannot be read. Older etcd releases then list a learner as a voter, although it remains a
 * learner in Raft (etcd-io/etcd#21694). */
bool etcd_wal_updates_member(struct etcd_wal *w, uint64_t id, uint64_t last);

/* ---- Writing ---- */

struct etcd_wal_writer {
    size_t segment_bytes; /* 0 means ETCD_WAL_SEGMENT_BYTES */
    void *arg;
    void (*on_durable)(void *arg); /* a write has finished; may be NULL */
    /* After RC_NO_SPACE, the write is repeated until it succeeds. Other errors are final. */
    void (*on_error)(void *arg, enum rc rc, const char *sentence);
};

/* Zero a torn last record, make everything that was read durable, and allow the calls below.
 * A second call only replaces the writer. */
MUST_USE enum rc etcd_wal_begin_writing(struct etcd_wal *w, const struct etcd_wal_writer *writer,
                                        struct err *err);
/* Stop calling the writer, although a write may still be in progress. */
void etcd_wal_end_callbacks(struct etcd_wal *w);
/* Append a copy of e, which replaces all entries from e->index on. */
void etcd_wal_append(struct etcd_wal *w, const struct raftpb_entry *e);
/* The commit index must not exceed the last index. A change of only the commit index is written
 * without a sync of its own. */
void etcd_wal_set_hard_state(struct etcd_wal *w, struct raftpb_hard_state hard);
/* Append a snapshot record, and commit its index. Unless the log has that entry, the log becomes
 * empty and continues after the snapshot. */
void etcd_wal_add_snapshot(struct etcd_wal *w, const struct raftpb_snapshot *snapshot);
/* Start writing, unless a write is in progress. Call this once per event loop iteration. */
void etcd_wal_submit(struct etcd_wal *w);
/* Block until everything is durable. */
MUST_USE enum rc etcd_wal_sync(struct etcd_wal *w);

/* Return the index up to which the current log is durable. Replacing entries lowers it. */
uint64_t etcd_wal_durable_index(const struct etcd_wal *w);
/* Return true if the newest term and vote are durable. */
bool etcd_wal_vote_is_durable(const struct etcd_wal *w);
/* Return true if the newest snapshot record and its commit index are durable. */
bool etcd_wal_snapshot_is_durable(const struct etcd_wal *w);
/* Return the number of appended bytes that are not yet durable. */
size_t etcd_wal_pending_bytes(const struct etcd_wal *w);

/* ---- Deleting ---- */

/* Return the size of the records that follow an entry. */
uint64_t etcd_wal_bytes_after(const struct etcd_wal *w, uint64_t index);
/* Forget the segments that etcd does not need to start from the durable snapshot at index, and
 * their entries. Returns the sequence number of the first segment that remains. */
uint64_t etcd_wal_release(struct etcd_wal *w, uint64_t index);
/* Delete the files of the segments before seq. This function may run on any thread. */
MUST_USE enum rc etcd_wal_purge(const struct etcd_wal *w, uint64_t seq, struct err *err);

#endif
