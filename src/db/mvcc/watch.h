/* watch - reports key changes to code in this process and to watching clients.
 *
 * A listener is internal to the process, such as a lock that waits for a key to be deleted. It is
 * called for each change at the end of the transaction. A watcher represents a client's watch and
 * may start at a past revision. It receives encoded events in order, without gaps, and in whole
 * revisions. Events for several watchers are encoded once and shared.
 *
 * A synced watcher receives each revision's events when the transaction ends. An unsynced watcher
 * reads past revisions, in time slices of at most WATCH_SLICE_NS. A watcher whose owner accepts no
 * more events is paused until watcher_resume. A slow client therefore costs only a revision number,
 * not a queue. If a watcher's next events are compacted, its owner is notified of the loss. Only a
 * postponed watcher (struct watcher) delays the compaction sweep instead, for a limited time.
 *
 * The same calls always give the same result. Callbacks run from kv_end and from timers. They may
 * read the key space, but must not change it. */
#ifndef MOAT_DB_MVCC_WATCH_H
#define MOAT_DB_MVCC_WATCH_H

#include "core/base/blob.h"
#include "db/mvcc/interval_tree.h"
#include "db/mvcc/kv.h"

/* Time per event loop iteration that is spent on unsynced watchers. */
#define WATCH_SLICE_NS (NS_PER_MS)
/* Maximum size of one batch of events for an unsynced watcher. */
#define WATCH_BATCH_BYTES (256u << 10)
/* Maximum number of revisions in one batch for an unsynced watcher, as in etcd. */
#define WATCH_BATCH_REVISIONS 1000u
/* Maximum size in bytes of the events of one revision. */
#define WATCH_REVISION_MAX (128u << 20)
#define WATCH_LOOK_MAX     10000u /* Maximum number of watchers that watch_slowest examines. */
/* If a transaction has more than this many changes, watchers receive them in time slices, like past
 * revisions, instead of when the transaction ends. */
#define WATCH_LIVE_CHANGES_MAX 256u
/* How long a compaction sweep waits for postponed watchers. Those that still need compacted events
 * are then canceled, because the database grows while the sweep waits. */
#define WATCH_SWEEP_HOLD_S 30u

/* ---- Listeners ---- */

struct change {
    struct slice key;
    struct revision rev;
    bool deleted;
    bool created;         /* the key did not exist immediately before this change */
    struct slice encoded; /* the encoded KeyValue; for a delete, only its key is set */
};

struct listener {
    struct list link; /* node in the interval's list, or in the list of listeners to call */
    struct kv *kv;    /* NULL while not listening */
    struct interval *interval;
    /* Called for each change; c is valid only during the call. The callback may call listener_begin
     * and listener_end on any listener. */
    void (*changed)(struct listener *l, const struct change *c);
};

/* Call l->changed for each later change of a key in [key, range_end). Set l->changed first. The
 * slices are copied. */
void listener_begin(struct listener *l, struct kv *kv, struct slice key, struct slice range_end);
void listener_end(struct listener *l); /* Stop listening. Does nothing if l is not listening. */

/* ---- Watchers ---- */

#define WATCH_NO_PUT    1u /* omit put events */
#define WATCH_NO_DELETE 2u
#define WATCH_PREV_KV   4u /* include the previous KeyValue, if it has not been compacted */
#define WATCH_KINDS     8u

/* Events of one or more whole revisions. */
struct watch_events {
    /* The watcher now has every event up to this revision, which is below the current revision if
     * more batches follow. Clients resume after it, because it is sent in the response header. */
    int64_t revision;
    /* The encoded `events` fields of a WatchResponse. Take a reference to keep them after the
     * callback. */
    struct blob *encoded;
};

struct watcher;
struct watcher_ops {
    /* Return true if the watching client can accept events now. Returning false pauses the watcher
     * until watcher_resume. */
    bool (*wants)(struct watcher *w);
    void (*events)(struct watcher *w, const struct watch_events *e);
    /* Called after the watcher was closed because its next events have been compacted. */
    void (*lost)(struct watcher *w, int64_t compacted);
    /* Called after the watcher was closed because of an error: RC_CORRUPT, or RC_LIMIT if the
     * events of one revision exceed WATCH_REVISION_MAX. */
    void (*failed)(struct watcher *w, enum rc rc);
};

enum watcher_state { WATCHER_CLOSED, WATCHER_SYNCED, WATCHER_UNSYNCED, WATCHER_PAUSED };

struct watcher {
    const struct watcher_ops *ops;
    struct kv *kv;
    struct interval *interval;
    struct list member; /* node in the interval's list of watchers */
    struct list turn;   /* node in the list of unsynced or paused watchers */
    struct revision at; /* all events before this revision have been delivered */
    enum watcher_state state;
    /* The watcher is unsynced only because the server postponed its events, for example to read
     * from disk. The client has kept up, so a compaction does not cancel the watcher; the sweep
     * waits for it, for up to WATCH_SWEEP_HOLD_S. */
    bool postponed;
};

/* Watch [key, range_end), starting at revision `from`, or at the next revision if `from` is 0. No
 * events are delivered during this call. Callbacks must not open or close watchers. The caller owns
 * w and sets w->ops first. The slices are copied. */
void watcher_open(struct watcher *w, struct kv *kv, struct slice key, struct slice range_end,
                  unsigned kind, int64_t from);
/* Close the watcher. Does nothing if it is already closed. */
void watcher_close(struct watcher *w);
/* Resume a paused watcher. Does nothing if it is not paused. */
void watcher_resume(struct watcher *w);

/* Return true if the watcher has received all events up to the current revision. */
static inline bool watcher_is_synced(const struct watcher *w)
{
    return w->state == WATCHER_SYNCED;
}

struct watch_stats {
    size_t watchers;
    size_t slow;     /* watchers that are unsynced or paused */
    uint64_t events; /* batches of events delivered so far */
};
void watch_stats(const struct kv *kv, struct watch_stats *out);

/* Store up to max unsynced or paused watchers in out, the one that lags most first, and return
 * their number. Only the first WATCH_LOOK_MAX watchers are examined. The pointers are valid until a
 * watcher is closed. */
size_t watch_slowest(const struct kv *kv, struct watcher **out, size_t max);

#endif
