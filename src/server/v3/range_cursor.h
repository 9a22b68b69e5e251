/* range_cursor - reads a large range at the client's pace without delaying compaction for long.
 *
 * The response is encoded as the client reads it, and its revision stays pinned (protected from
 * compaction) until the whole range has been read. If a compaction has to wait for that revision,
 * the cursor reads the rest of the range into a spool (server/v3/spool.h), in short time slices,
 * and releases the pin. A client that keeps reading therefore gets the whole range, however slowly
 * it reads. A client that reads nothing for RANGE_CURSOR_IDLE_MS loses its response. */
#ifndef MOAT_SERVER_V3_RANGE_CURSOR_H
#define MOAT_SERVER_V3_RANGE_CURSOR_H

#include "db/mvcc/load.h"
#include "server/v3/spool.h"

/* Interval between checks for a waiting compaction. A compaction waits one to two intervals before
 * the range responses that block it are copied to a buffer (server/v3/spool.h). */
#define RANGE_CURSOR_POLL_MS 1000u
/* Time per event loop iteration for copying range responses to buffers, to unblock a compaction. */
#define RANGE_CURSOR_SLICE_NS (NS_PER_MS)
/* Bytes of a range response that are copied to a buffer in one step. A step may exceed this size by
 * one key-value pair. */
#define RANGE_CURSOR_PIECE_BYTES (256u << 10)
/* A response is aborted if its client reads nothing for this long. */
#define RANGE_CURSOR_IDLE_MS 600000u
/* When the number of large range responses is at its limit, a new request aborts a response whose
 * client has read nothing for this long. */
#define RANGE_CURSOR_EVICT_MS 30000u

struct range_cursor;

struct range_cursor_ops {
    /* Append about max bytes of the range to out. Returns RC_OK if more follows, RC_END after the
     * last part, and any other code on an error. It is not called again after RC_END or an
     * error. RC_AGAIN means that the values noted in the cursor's `load` must be loaded first. */
    enum rc (*read)(struct range_cursor *a, struct buf *out, size_t max);
    void (*unpin)(struct range_cursor *a); /* Reading has finished: release the pinned revision. */
    /* Called when data is available after range_cursor_read has returned RC_AGAIN. */
    void (*ready)(struct range_cursor *a);
    /* Called when the rest of the range cannot be delivered; explain gives the reason. The callback
     * must end the response. */
    void (*lost)(struct range_cursor *a, const char *explain);
    /* Each result of `read` is one message to the client, so range_cursor_read never splits it,
     * whatever its size. */
    bool whole;
};

/* The cursors of all large range responses of a server. */
struct range_cursors {
    struct spools spools;
    struct kv *kv; /* the store whose compactions the cursors may delay */
    struct storage *storage;
    struct list pinned; /* cursors that pin a revision */
    struct list others; /* cursors that read from a buffer (spool) or have finished */
    struct timer poll_cursors;
    struct timer slice;
};

struct range_cursor { /* a zeroed cursor has not been started */
    struct list link;
    struct range_cursors *all;
    const struct range_cursor_ops *ops;
    /* buffer with the rest of the response; NULL if nothing has been buffered */
    struct spool *spool;
    struct kv_load load; /* assign its address to kv_range.load */
    bool awaits_load;    /* call ops->ready when the load ends */
    int64_t revision;
    uint64_t begun_ns;
    uint64_t moved_ns; /* when the client last read something */
    enum rc end;       /* the final result of ops->read; RC_OK while reading continues */
};

void range_cursors_init(struct range_cursors *all, struct env *env, struct http_budget *budget,
                        const char *path, struct storage *storage);
void range_cursors_fini(struct range_cursors *all); /* all cursors must have ended */

/* Start reading a range. Its revision stays pinned until ops->unpin is called. */
void range_cursor_begin(struct range_cursor *a, struct range_cursors *all,
                        const struct range_cursor_ops *ops, int64_t revision);
/* Append about max bytes to out, from the range or from the spool. Returns the same codes as
 * ops->read, or RC_AGAIN if the caller must wait for ops->ready. */
MUST_USE enum rc range_cursor_read(struct range_cursor *a, struct buf *out, size_t max);
/* Record that the client has read part of the response, which resets its idle time. */
void range_cursor_moved(struct range_cursor *a);
/* Make room for another large range response: abort the response whose client has been idle
 * longest, if that client has been idle for RANGE_CURSOR_EVICT_MS. */
void range_cursors_make_room(struct range_cursors *all);
/* End the cursor without calling ops->unpin. It is safe to call this twice, or on a cursor that was
 * never started. */
void range_cursor_end(struct range_cursor *a);

#endif
