/* segment - manages the WAL's files: live segments, obsolete segments that await removal, and spare
 * files for reuse.
 *
 * Only the QUEUE_WAL worker changes the files (and wal_open, before the workers start). Readers in
 * other threads look up and pin segments under the lock. docs/internals/formats/wal.md explains the
 * order of writes. */
#ifndef MOAT_DB_WAL_SEGMENT_H
#define MOAT_DB_WAL_SEGMENT_H

#include "core/env/env.h"
#include "db/wal/append.h"
#include "db/wal/batch.h"
#include "db/wal/damage.h"
#include "db/wal/format.h"
#include "db/wal/offset_index.h"
#include "db/wal/spares.h"

#include <threads.h>

struct segment {
    struct wal_header header;
    struct file *file; /* NULL if recovery could not open it; the header then has only `seq` */
    uint64_t end;      /* end offset of the records, where the next batch is written */
    /* Number of readers that pin the segment and prevent its removal. Protected by the lock. */
    unsigned readers;
    bool damaged; /* protected by the lock, as is damaged_at */
    uint64_t damaged_at;
};

void segment_free(struct segment *seg);

struct segments {
    struct env *env;
    char *dir;
    uint64_t segment_bytes; /* size of the smallest segment */
    uint64_t segment_bytes_max;
    uint64_t next_bytes; /* the size that the next segment should have */
    uint64_t created_ns; /* creation time of the newest segment; 0 if before startup */
    uint64_t cluster_id;
    uint64_t member_id;
    uint64_t stored_index; /* see wal_options */
    uint64_t optional_index;
    /* Sequence numbers of the segments older than one that recovery could not open. They are
     * removed together with that segment. */
    uint64_t *unopened;
    size_t unopened_n;
    struct file *lock_file;
    bool beside_etcd; /* see wal_options */
    bool unlocked;    /* do not take the lock */
    bool read_only;   /* never change anything on disk */
    struct rng rng;   /* generates salts; used only by QUEUE_WAL */

    uint64_t next_batch;
    struct wal_hard_state hard; /* hard state as of the last batch */
    enum rc failed;             /* the first permanent failure */
    uint64_t sync_begun_ns;     /* when the sync of the last batch began */
    struct spare spares[SPARES_MAX];
    _Atomic(uint64_t) spare_bytes;
    _Atomic(bool) lean;  /* disk space is short, so the WAL alternates between two segments */
    _Atomic(bool) small; /* see wal_set_small */
    struct appender appender;
    struct file *direct; /* the appender's file, opened with DISK_DIRECT; may be NULL */

    mtx_t *lock;        /* protects the fields below */
    struct segment **v; /* sorted by sequence number */
    size_t n;
    size_t cap;
    size_t live; /* index in v of the segment with which the log begins */
    /* The segments before this position in v are removed when no reader pins them. `trimmed` is
     * less than `live` only if recovery has skipped segments that are not trimmed yet. */
    size_t trimmed;
    struct offset_index offset_index;
    uint64_t readable;   /* entries below this index are durable */
    uint64_t disk_bytes; /* total size of all segments */
};

struct segments *wal_segments(struct wal *w);

void segments_init(struct segments *s, struct env *env, const char *dir, uint64_t segment_bytes);
void segments_fini(struct segments *s);

/* Return the path of a file in the WAL directory. The caller frees it. */
char *segments_path(const struct segments *s, const char *name);
char *segments_path_seq(const struct segments *s, uint64_t seq);

/* Return the newest segment, or NULL if there is none yet. */
struct segment *segments_last(const struct segments *s);

/* Add an open segment as the newest one, and take ownership of it. */
void segments_push(struct segments *s, struct segment *seg);

/* Write and sync a batch, starting a new segment if necessary. On RC_NO_SPACE the batch was not
 * written, and the call may be repeated. Any other failure is permanent. */
MUST_USE enum rc segments_write(struct segments *s, struct batch *b, struct err *err);

/* Create the first segment of a new or reset log. The log is empty and continues after the entry
 * (first_index - 1, prev_term). */
MUST_USE enum rc segments_begin(struct segments *s, uint64_t first_index, uint64_t prev_term,
                                uint32_t flags, struct err *err);

/* Make the log begin after the segments that hold only entries up to index, but keep their
 * files. */
void segments_skip(struct segments *s, uint64_t index);

/* Mark the segments that hold only entries up to index as obsolete. Returns true if there are
 * segments to remove. */
bool segments_void(struct segments *s, uint64_t index);

/* Remove up to max obsolete segments, oldest first. Stops at a segment that a reader has pinned. */
MUST_USE enum rc segments_remove(struct segments *s, size_t max, struct err *err);
/* Return true if segments_remove would remove a segment. */
bool segments_can_remove(const struct segments *s);

/* The result of segments_find, which finds and pins the segment that holds an entry. segments_find
 * returns RC_NOT_FOUND if the entry was trimmed, and RC_END if it is not durable yet. */
struct segments_found {
    struct segment *segment;
    struct wal_position wal_position;
    uint64_t stop; /* first index that cannot be read from this position */
    uint64_t end;  /* end offset of the segment's records */
};
MUST_USE enum rc segments_find(struct segments *s, uint64_t index, struct segments_found *out);
void segments_unpin(struct segments *s, struct segment *seg);
/* Pin segment seq, or the log's first segment if that is newer, and set out->segment and out->end.
 * Returns the number of the newest segment, which seq must not exceed. */
uint64_t segments_pin_from(struct segments *s, uint64_t seq, struct segments_found *out);

void segments_mark_damaged(struct segments *s, struct segment *seg, uint64_t at);
struct wal_damage segments_damage(const struct segments *s);

/* Implement wal_index_beyond (see wal.h). */
uint64_t segments_index_beyond(const struct segments *s, uint64_t bytes);
uint64_t segments_first_index(const struct segments *s);
uint64_t segments_readable(const struct segments *s);
void segments_set_readable(struct segments *s, uint64_t next_index);
uint64_t segments_disk_bytes(const struct segments *s);

#endif
