/* wal - the raft log on disk: segments, group commit, recovery.
 *
 * An entry is durable once on_durable has reported its index, not before. Appended entries collect
 * in a batch while QUEUE_WAL writes and syncs the previous one; then the next batch goes out at
 * once. That is group commit without a timer. The hard state (term, vote) is part of the same
 * stream. Invariant: first_index <= durable_index + 1 <= next_index.
 *
 * docs/internals/formats/wal.md has the format, the recovery rule and the reasons. In short:
 * segments of 64 MB are preallocated and recycled. A record's CRC32C is seeded with cluster,
 * member, segment sequence and offset. Batch n+1 is written only once batch n is durable. So a bad
 * record that is followed by a valid record of a later batch is damage, and the log is refused; any
 * other bad record is a torn tail, which is zeroed and synced. After any I/O error except lack of
 * space the log is dead: nothing is retried. */
#ifndef MOAT_DB_WAL_WAL_H
#define MOAT_DB_WAL_WAL_H

#include "core/base/buf.h"
#include "core/env/env.h"

#ifndef WAL_SEGMENT_BYTES /* tests/powerloss builds a server with small ones */
#    define WAL_SEGMENT_BYTES (64u << 20)
#endif
/* The very first segment is small: recovery reads all of the newest one, so a young log starts
 * faster. */
#define WAL_FIRST_BYTES (4u << 20)
/* The least that a log takes: that one, and two that alternate. */
#define WAL_DISK_BYTES      (WAL_FIRST_BYTES + 2ull * WAL_SEGMENT_BYTES)
#define WAL_ENTRY_BYTES_MAX (64u << 20) /* one entry; larger: RC_LIMIT */

struct wal;

enum wal_entry_kind {
    WAL_COMMAND = 1,
    WAL_BARRIER = 2,
    /* As raft's entry types. */
    WAL_CHANGE = 3
};

struct wal_entry {
    uint64_t index;
    uint64_t term;
    enum wal_entry_kind kind;
    struct slice body;
};

struct wal_hard_state {
    uint64_t term;
    uint64_t vote;
};

struct wal_options {
    struct env *env;
    const char *dir;     /* created with its parent's sync if absent */
    uint64_t cluster_id; /* the log of another cluster or member is RC_FOREIGN */
    uint64_t member_id;
    uint64_t segment_bytes; /* 0: WAL_SEGMENT_BYTES; the simulator uses small ones */
    void *arg;
    /* On the loop thread: all entries up to index are durable; or, with an index that was reported
     * already, hard state is. */
    void (*on_durable)(void *arg, uint64_t index);
    /* On the loop thread, every second until on_room: the disk has no room for another segment.
     * Segments freed by wal_trim are reused, so call it with the highest possible index. */
    void (*on_tight)(void *arg);
    /* On the loop thread. The log is dead (at most once); or, with RC_NO_SPACE (once until
     * on_room), on_tight did not help within a second: the room left in the segment is reserved for
     * entries that free space, and after that batches wait. The log retries by itself, every second
     * and when wal_trim frees a segment. What was reported durable is not affected. */
    void (*on_error)(void *arg, enum rc rc, const char *sentence);
    void (*on_room)(void *arg);
};

/* What recovery found. */
struct wal_recovered {
    struct wal_hard_state hard;
    uint64_t first_index; /* of the log; next_index when it holds no entries */
    uint64_t next_index;
    uint64_t prev_term; /* term of the entry before first_index; 0 at the log's beginning */
    uint64_t last_term; /* term of the entry before next_index */
    bool created;       /* the log did not exist */
    bool torn;          /* a torn tail was cut */
};

/* Open or create the log, recover it, and be ready to append. Reads every live segment, and again
 * those that are visited. visit (may be NULL) is called with opt->arg, in index order, for each
 * valid entry from `from` on; an entry that a later one replaced is left out. Bodies borrow for the
 * call. RC_LOCKED, RC_FOREIGN, RC_VERSION, RC_CORRUPT, RC_NO_SPACE …, with a sentence in err. */
MUST_USE enum rc wal_open(const struct wal_options *opt, uint64_t from,
                          void (*visit)(void *arg, const struct wal_entry *e), struct wal **out,
                          struct wal_recovered *found, struct err *err);

/* Read the log of a member that does not run, as wal_open does, and change nothing. Of opt only
 * env, dir, the IDs and arg are used. RC_NOT_FOUND: there is no log. */
MUST_USE enum rc wal_inspect(const struct wal_options *opt, uint64_t from,
                             void (*visit)(void *arg, const struct wal_entry *e),
                             struct wal_recovered *found, struct err *err);

/* Read whose log is in the directory, without opening it. RC_NOT_FOUND: there is none. */
MUST_USE enum rc wal_owner(struct env *env, const char *dir, uint64_t *cluster_id,
                           uint64_t *member_id);

/* Waits for the batch in flight; what was appended and not yet durable may be lost. */
void wal_close(struct wal *w);

/* Append entries with consecutive indexes. entries[0].index <= next_index; a lower one truncates
 * the log from there first. From then on durable indexes refer to the new entries only: the
 * completion of an older batch never counts for a replaced entry (quorum, R2). Bodies are copied;
 * the caller refuses those above WAL_ENTRY_BYTES_MAX. The entries go out with the next batch. Does
 * nothing once the log is dead. */
void wal_append(struct wal *w, const struct wal_entry *entries, size_t n);

/* Append hard state to the same stream. */
void wal_set_hard_state(struct wal *w, struct wal_hard_state hs);

/* Is the hard state durable that was set last? */
bool wal_hard_is_durable(const struct wal *w);

/* Start the next batch, if there is something to write and none is in flight. Call it at the end of
 * every turn of the loop. */
void wal_submit(struct wal *w);

/* Block until everything appended is durable (on_durable runs within): for a new term or vote,
 * which must be on disk before anything else happens (quorum, R1). RC_NO_SPACE: it waits for room,
 * call again; any other failure: the log is dead. */
MUST_USE enum rc wal_sync(struct wal *w);

/* Permit removal of entries <= index. Whole segments only; the rest are kept. */
void wal_trim(struct wal *w, uint64_t index);

/* Disk space is short (true), or no longer (false). While it is, the log makes do with two segments
 * and frees what it has beyond. */
void wal_set_lean(struct wal *w, bool lean);

/* Discard all entries: the log begins anew after (index, term), hard state carried over. Blocks.
 * For an installed snapshot. RC_NO_SPACE: the log is as before; any other failure: it is dead. */
MUST_USE enum rc wal_reset(struct wal *w, uint64_t index, uint64_t term);

/* The same, and from then on it is the log of this member in another cluster: both at once,
 * whatever happens meanwhile. */
MUST_USE enum rc wal_hand_over(struct wal *w, uint64_t cluster_id, uint64_t index, uint64_t term);

/* Read durable entries from first on, up to max_bytes of bodies but at least one, appending bodies
 * to out->bodies and descriptors to out->entries (whose body.p is an offset until the call returns,
 * then points into bodies). RC_NOT_FOUND when first was trimmed, RC_END when it is not durable yet.
 * Blocking; may run in a worker while the loop appends, but not past wal_close. It may contain
 * entries that were replaced meanwhile: compare terms. */
struct wal_read {
    struct buf bodies;
    struct wal_entry *entries;
    size_t n;
};
MUST_USE enum rc wal_read(struct wal *w, uint64_t first, size_t max_bytes, struct wal_read *out);
void wal_read_fini(struct wal_read *r);

uint64_t wal_first_index(const struct wal *w);
uint64_t wal_next_index(const struct wal *w);
uint64_t wal_durable_index(const struct wal *w);
/* The term of an entry of the log, or of the one before its first. */
uint64_t wal_term(const struct wal *w, uint64_t index);
/* For how long the disk has been writing the same batch; 0: it is not. */
uint64_t wal_writing_ns(const struct wal *w);
/* Is there no room for another segment? True from on_tight to on_room. */
bool wal_is_tight(const struct wal *w);
uint64_t wal_disk_bytes(const struct wal *w); /* of all segments, spare ones too */

#endif
