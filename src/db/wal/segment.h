/* segment - the log's files: segments in use, segments to be removed, and spares for reuse.
 *
 * Only QUEUE_WAL changes them (and wal_open, before there are workers). Readers in other threads
 * find and pin them under the lock. docs/internals/formats/wal.md gives the order of writes, and
 * why. */
#ifndef MOAT_DB_WAL_SEGMENT_H
#define MOAT_DB_WAL_SEGMENT_H

#include "core/env/env.h"
#include "db/wal/batch.h"
#include "db/wal/format.h"
#include "db/wal/offset_index.h"

#include <threads.h>

#define SPARES_MAX 2 /* kept; more are deleted */

struct segment {
    struct wal_header header;
    struct file *file;
    uint64_t end;     /* of its records: where the next batch goes */
    unsigned readers; /* while there are any, the segment is not removed; under the lock */
};

void segment_free(struct segment *seg);

struct spare {
    struct file *file; /* NULL: none in this slot */
    uint64_t size;
};

struct segments {
    struct env *env;
    char *dir;
    uint64_t segment_bytes;
    uint64_t cluster_id;
    uint64_t member_id;
    struct file *lock_file;
    bool read_only; /* read only: change nothing on disk */
    struct rng rng; /* for salts; used by QUEUE_WAL only */

    uint64_t next_batch;
    struct wal_hard_state hard; /* as of the last batch */
    enum rc failed;             /* the first failure that is final */
    uint64_t sync_begun_ns;     /* of the last batch */
    struct spare spares[SPARES_MAX];

    mtx_t *lock;        /* protects the fields below */
    struct segment **v; /* ascending by sequence */
    size_t n;
    size_t cap;
    size_t live; /* segments before this one are void; they are removed once no reader pins them */
    struct offset_index offset_index;
    uint64_t readable;   /* entries below this index are durable */
    uint64_t disk_bytes; /* of all files */
    bool lean;           /* set by segments_set_lean */
};

void segments_init(struct segments *s, struct env *env, const char *dir, uint64_t segment_bytes);
void segments_fini(struct segments *s);

const char *segments_spare_name(size_t slot);
char *segments_path(const struct segments *s, const char *name); /* free() it */
char *segments_path_seq(const struct segments *s, uint64_t seq);

/* The newest segment; NULL before the first. */
struct segment *segments_last(const struct segments *s);

/* Take over an open file as the newest segment. */
void segments_push(struct segments *s, struct segment *seg);

/* Use an open file as a spare; false when there are enough. */
bool segments_adopt_spare(struct segments *s, size_t slot, struct file *f, uint64_t size);

/* Disk space is short: use no more than two full segments in turn. Any thread. */
void segments_set_lean(struct segments *s, bool lean);

bool segments_has_spare(const struct segments *s);

/* Make sure that there is a spare. RC_NO_SPACE leaves everything as it was. While the newest
 * segment is a small one, keep two spares if the disk has room, so that there are always two
 * segments to alternate. */
MUST_USE enum rc segments_prepare(struct segments *s, struct err *err);

/* Write and sync a batch, in a new segment if need be. RC_NO_SPACE: the batch was not written, and
 * the call may be repeated. Any other failure is final. */
MUST_USE enum rc segments_write(struct segments *s, struct batch *b, struct err *err);

/* Create the first segment of a log, or of a log that begins anew: empty after (first_index - 1,
 * prev_term). */
MUST_USE enum rc segments_begin(struct segments *s, uint64_t first_index, uint64_t prev_term,
                                uint32_t flags, struct err *err);

/* Mark segments that hold only entries <= index as void; true when there are some to remove. */
bool segments_void(struct segments *s, uint64_t index);

/* Remove void segments, oldest first, up to one that a reader pins. */
MUST_USE enum rc segments_remove(struct segments *s, struct err *err);

/* For readers: find and pin the segment that holds the entry, with the mark to read from and the
 * index up to which it leads. RC_NOT_FOUND: trimmed. RC_END: not there yet. */
struct segments_found {
    struct segment *segment;
    struct wal_position wal_position;
    uint64_t stop; /* first index that it does not lead to */
    uint64_t end;  /* of the segment's records */
};
MUST_USE enum rc segments_find(struct segments *s, uint64_t index, struct segments_found *out);
void segments_unpin(struct segments *s, struct segment *seg);

uint64_t segments_first_index(const struct segments *s);
uint64_t segments_readable(const struct segments *s);
void segments_set_readable(struct segments *s, uint64_t next_index);
uint64_t segments_disk_bytes(const struct segments *s);

#endif
