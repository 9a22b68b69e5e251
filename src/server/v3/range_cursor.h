/* range_cursor - reads a large range at its client's pace, without holding up compaction for long.
 *
 * The answer is encoded as the client takes it, and its revision stays pinned until everything was
 * read. When a compaction has to wait for that, the cursor reads the rest at once, in slices of the
 * loop's time, into a spool (server/v3/spool.h) and releases the pin. So a client that keeps
 * reading gets the whole range, however slowly. One that takes nothing for RANGE_CURSOR_STOPPED_MS
 * is dropped. */
#ifndef MOAT_SERVER_V3_RANGE_CURSOR_H
#define MOAT_SERVER_V3_RANGE_CURSOR_H

#include "db/mvcc/kv.h"
#include "server/v3/spool.h"

/* a sweep waits once or twice this long before ranges are spooled */
#define RANGE_CURSOR_LOOK_MS     1000u
#define RANGE_CURSOR_SLICE_NS    (NS_PER_MS)  /* of the loop's time for spooling, per turn */
#define RANGE_CURSOR_PIECE_BYTES (256u << 10) /* read in one step, plus up to one pair */
/* A client that takes nothing for this long is dropped … */
#define RANGE_CURSOR_STOPPED_MS  600000u
#define RANGE_CURSOR_GIVE_WAY_MS 30000u /* … or for this long, when another needs its place */

struct range_cursor;

struct range_cursor_ops {
    /* Append about max bytes of the range to out. RC_OK; RC_END: that was the last part; any other
     * code is an error. It is not called again after RC_END or an error. */
    enum rc (*read)(struct range_cursor *a, struct buf *out, size_t max);
    void (*unpin)(struct range_cursor *a); /* reading is over: release the revision */
    /* After RC_AGAIN from range_cursor_read: there are bytes now. */
    void (*ready)(struct range_cursor *a);
    /* The rest is lost, for the reason in explain: end the answer. */
    void (*lost)(struct range_cursor *a, const char *explain);
    bool whole; /* a piece is taken whole, whatever its size: the client's messages are pieces */
};

/* All cursors of a server. */
struct range_cursors {
    struct spools spools;
    struct kv *kv; /* whose compactions wait */
    struct storage *storage;
    struct list pinned; /* cursors that pin a revision … */
    struct list others; /* … and those that read from a spool, or have ended */
    struct timer look;
    struct timer slice;
};

struct range_cursor { /* {0}: not begun */
    struct list link;
    struct range_cursors *all;
    const struct range_cursor_ops *ops;
    struct spool *spool; /* NULL: nothing was spooled */
    int64_t revision;
    uint64_t begun_ns;
    uint64_t moved_ns; /* when the client last took something */
    enum rc end;       /* what ops->read has said, if not RC_OK */
};

void range_cursors_init(struct range_cursors *all, struct env *env, struct http_budget *budget,
                        const char *path, struct storage *storage);
void range_cursors_fini(struct range_cursors *all); /* none is open */

/* Begin to read a range whose revision is pinned from now until ops->unpin. */
void range_cursor_begin(struct range_cursor *a, struct range_cursors *all,
                        const struct range_cursor_ops *ops, int64_t revision);
/* As ops->read, from the range or from the spool. RC_AGAIN: wait for ops->ready. */
MUST_USE enum rc range_cursor_read(struct range_cursor *a, struct buf *out, size_t max);
/* The client has taken something. */
void range_cursor_moved(struct range_cursor *a);
/* All places are taken: drop the cursor whose client has been idle for longest, if that is long
 * enough. */
void range_cursors_make_room(struct range_cursors *all);
/* may be repeated, or called without begin; does not unpin */
void range_cursor_end(struct range_cursor *a);

#endif
