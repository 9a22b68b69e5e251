/* wal - the write-ahead log (WAL), which stores the Raft log on disk: segments, group commit and
 * recovery.
 *
 * An entry is durable only after on_durable has reported its index. Appended entries collect in a
 * batch while the QUEUE_WAL worker writes and syncs the previous batch; the next batch is then
 * written immediately. This gives group commit without a timer. The hard state (term and vote) is
 * part of the same stream. Invariant: first_index <= durable_index + 1 <= next_index.
 *
 * docs/internals/formats/wal.md describes the format and recovery, with the reasons. Segments
 * are preallocated and reused. A record's CRC32C is seeded with the cluster, member, segment
 * sequence number and offset. Batch n+1 is written only after batch n is durable. A bad record that
 * is followed by a valid record of a later batch therefore means corruption, and the WAL is
 * rejected. Any other bad record is a torn tail, which is zeroed and synced. Any I/O error other
 * than a full disk fails the WAL permanently; nothing is retried. */
#ifndef MOAT_DB_WAL_WAL_H
#define MOAT_DB_WAL_WAL_H

#include "core/base/buf.h"
#include "core/env/env.h"

#ifndef WAL_SEGMENT_BYTES /* tests/powerloss builds a server with small segments */
#    define WAL_SEGMENT_BYTES (16u << 20)
#endif
/* Segments begin with this size. The size doubles, up to WAL_SEGMENT_BYTES, while a segment lasts
 * less than WAL_GROWTH_MS or the log has more than WAL_GROWTH_SEGMENTS. */
#define WAL_FIRST_BYTES     (WAL_SEGMENT_BYTES / 4)
#define WAL_GROWTH_MS       2000u
#define WAL_GROWTH_SEGMENTS 16u
/* The minimum disk space for a WAL: two segments that are reused in turn. */
#define WAL_DISK_BYTES (2ull * WAL_FIRST_BYTES)
/* At startup, recovery skips entries that the database already has, if at least this many bytes of
 * log follow them. */
#define WAL_START_BYTES (64u << 20)
/* Maximum size of one entry. Larger ones are rejected with RC_LIMIT. */
#define WAL_ENTRY_BYTES_MAX (64u << 20)

/* Removing a segment delays writes, by a tenth of a second on a file system that discards freed
 * blocks. After each removal, the WAL therefore pauses for a multiple of the removal's duration. */
#define WAL_REMOVAL_PAUSE_FACTOR 4u
#define WAL_REMOVAL_PAUSE_MS_MAX 2000u

struct wal;

enum wal_entry_kind {
    WAL_COMMAND = 1,
    WAL_BARRIER = 2,
    /* A Raft configuration change. The three values of this enum match libraft's entry types. */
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
    const char *dir; /* created, and its parent synced, if it does not exist */
    /* A WAL of another cluster or member is rejected with RC_FOREIGN. */
    uint64_t cluster_id;
    uint64_t member_id;
    /* Size of the smallest segment; 0 means WAL_FIRST_BYTES. On a full disk, an entry can be
     * written only if it fits into such a segment. */
    uint64_t segment_bytes;
    uint64_t segment_bytes_max; /* segments grow up to this size, if it is larger */
    /* The entries up to this index are not needed. Segments that hold only such entries are not
     * read, and are not part of the log. Their files remain until wal_trim allows their removal. */
    uint64_t skip_index;
    /* The database has the entries up to this index. If a segment that holds only such entries is
     * damaged, unreadable or missing, recovery skips it instead of failing (db/wal/damage.h). */
    uint64_t stored_index;
    /* Recovery also skips a damaged segment that holds only entries up to this index. Unlike with
     * stored_index, intact segments are never skipped (see WAL_START_BYTES). */
    uint64_t optional_index;
    /* For wal_inspect: do not take the lock, so that a server can start meanwhile. The result may
     * then be an error, or out of date. */
    bool unlocked;
    bool beside_etcd; /* the directory may still contain etcd's WAL, after a takeover */
    void *arg;
    /* Called on the event loop thread when all entries up to index are durable. If index was
     * already reported, the call means that the hard state is durable. */
    void (*on_durable)(void *arg, uint64_t index);
    /* Called on the event loop thread every second while the disk has no space for another segment,
     * until on_room is called. The callee should call wal_trim with the highest possible index,
     * because trimmed segments are reused. */
    void (*on_tight)(void *arg);
    /* Called on the event loop thread, at most once, when the WAL has failed permanently.
     *
     * Also called with RC_NO_SPACE if the disk is full and on_tight has not freed space within a
     * second; this is not repeated until on_room has been called. The rest of the current segment
     * is then reserved for entries that free space, and writes wait when the segment is full. The
     * WAL retries every second and whenever wal_trim frees a segment. Entries that were reported
     * durable are not affected. */
    void (*on_error)(void *arg, enum rc rc, const char *sentence);
    void (*on_room)(void *arg);
};

/* The result of WAL recovery. */
struct wal_recovered {
    struct wal_hard_state hard;
    uint64_t first_index; /* equal to next_index if the log has no entries */
    uint64_t next_index;
    uint64_t prev_term; /* term of the entry before first_index; 0 if there is none */
    uint64_t last_term; /* term of the entry before next_index */
    bool created;       /* the log did not exist */
    bool torn;          /* a torn tail was removed */
};

/* Open or create the WAL, recover it, and prepare it for appending. Every live segment is read
 * once, and visited segments are read a second time. visit (may be NULL) is called with opt->arg,
 * in index order, for each valid entry from index `from` on; overwritten entries are skipped. A
 * body is valid only during its call. Errors include RC_LOCKED, RC_FOREIGN, RC_VERSION, RC_CORRUPT
 * and RC_NO_SPACE, with a message in err. */
MUST_USE enum rc wal_open(const struct wal_options *opt, uint64_t from,
                          void (*visit)(void *arg, const struct wal_entry *e), struct wal **out,
                          struct wal_recovered *found, struct err *err);

/* Read the WAL of a stopped member as wal_open does, but change nothing. Only env, dir, the IDs and
 * arg are used from opt. Returns RC_NOT_FOUND if there is no WAL. */
MUST_USE enum rc wal_inspect(const struct wal_options *opt, uint64_t from,
                             void (*visit)(void *arg, const struct wal_entry *e),
                             struct wal_recovered *found, struct err *err);

/* Read the cluster and member IDs of the WAL in dir, without opening the WAL. Returns RC_NOT_FOUND
 * if there is no WAL. */
MUST_USE enum rc wal_owner(struct env *env, const char *dir, uint64_t *cluster_id,
                           uint64_t *member_id);
/* Return true if the newest segment in dir can be read, and begins after entry 1. */
bool wal_has_advanced(struct env *env, const char *dir);

/* Wait for the batch being written, then close the WAL. Entries that are not yet durable may be
 * lost. */
void wal_close(struct wal *w);

/* Append entries with consecutive indexes; they are written with the next batch. entries[0].index
 * must not exceed next_index. If it is lower, the log is first truncated at that index, and the
 * completion of an older batch is never reported for an overwritten entry (consensus rule R2). The
 * bodies are copied; the caller must reject bodies larger than WAL_ENTRY_BYTES_MAX. Does nothing
 * after the WAL has failed. */
void wal_append(struct wal *w, const struct wal_entry *entries, size_t n);

/* Append the hard state (term and vote), in order with the entries. */
void wal_set_hard_state(struct wal *w, struct wal_hard_state hs);
/* Append the current hard state again, so that there is a batch to write. */
void wal_repeat_hard_state(struct wal *w);

/* Return true if the most recently set hard state is durable. */
bool wal_hard_is_durable(const struct wal *w);

/* Start writing the next batch, if it is not empty and no write is in progress. Call this at the
 * end of each event loop iteration. */
void wal_submit(struct wal *w);

/* Block until everything appended is durable; on_durable is called from within. Use this for a new
 * term or vote, which must be on disk before anything else happens (consensus rule R1). On
 * RC_NO_SPACE the WAL is waiting for disk space, and the call may be repeated. Any other failure is
 * permanent. */
MUST_USE enum rc wal_sync(struct wal *w);

/* Allow the removal of entries up to index. Only whole segments are removed, one at a time and
 * with pauses unless disk space is short. */
void wal_trim(struct wal *w, uint64_t index);

/* Return the index for wal_trim that keeps `bytes` bytes of segments besides the newest one, or 0
 * if the log is not longer than that. */
uint64_t wal_index_beyond(const struct wal *w, uint64_t bytes);
/* Set whether disk space is short. While it is, the WAL uses only two segments and frees any
 * others. */
void wal_set_lean(struct wal *w, bool lean);
/* Set whether segments stay small even if they fill quickly. */
void wal_set_small(struct wal *w, bool small);

/* Discard all entries after a snapshot was installed. The log continues after the entry (index,
 * term) and keeps its hard state. Blocks. On RC_NO_SPACE the WAL is unchanged; any other failure is
 * permanent. */
MUST_USE enum rc wal_reset(struct wal *w, uint64_t index, uint64_t term);

/* Reset the WAL as wal_reset does, and assign it to another cluster. The two changes are atomic,
 * even across a crash. */
MUST_USE enum rc wal_hand_over(struct wal *w, uint64_t cluster_id, uint64_t index, uint64_t term);

/* The result of wal_read, which reads durable entries from index `first` on: at least one, and up
 * to max_bytes of bodies. It appends the bodies to `bodies` and their descriptors to `entries`; on
 * return, each body.p points into `bodies`. It returns RC_NOT_FOUND if `first` was trimmed, and
 * RC_END if `first` is not durable yet. wal_read blocks. It may run in a worker while the event
 * loop appends, but must finish before wal_close. The result may include entries that were
 * overwritten in the meantime, so the caller must compare terms. */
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
/* Return the term of an entry in the log, or of the entry just before the first one. */
uint64_t wal_term(const struct wal *w, uint64_t index);
/* Return how long the current batch write has been running, or 0 if none is running. */
uint64_t wal_writing_ns(const struct wal *w);
/* Return the median duration of the last three writes, or 0 if the last one ended more than age_ns
 * ago. */
uint64_t wal_typical_write_ns(const struct wal *w, uint64_t age_ns);
/* Return true while the disk has no space for another segment (from on_tight until on_room). */
bool wal_is_tight(const struct wal *w);
/* Return the total size of all segment files, including spares. */
uint64_t wal_disk_bytes(const struct wal *w);

#endif
