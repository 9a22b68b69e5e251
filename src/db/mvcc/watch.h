/* watch - reports changes of keys, to this process and to clients that watch.
 *
 * A *listener* belongs to this process, such as a lock that waits for a key to be deleted: it is
 * called for each change, at the end of the transaction that made it. A *watcher* stands for a
 * client's watch. It receives encoded events, in order and without a gap, each revision as a whole;
 * it may start at a past revision. Events that several watchers receive are encoded once and
 * shared.
 *
 * A watcher is *current*, and receives each revision's events when its transaction ends; or
 * *behind*, and reads history in turns of at most WATCH_SLICE_NS of the loop; or *stopped*, because
 * its owner took no more, until watcher_go_on. So a slow reader costs a revision number, not a
 * queue. It does not hold up compaction: a watcher that falls behind a compaction has lost events,
 * and is told so.
 *
 * The same calls always give the same result. Callbacks come from kv_end and from the env's timers;
 * they may read the key space, but not change it. */
#ifndef MOAT_DB_MVCC_WATCH_H
#define MOAT_DB_MVCC_WATCH_H

#include "core/base/blob.h"
#include "db/mvcc/interval_tree.h"
#include "db/mvcc/kv.h"

#define WATCH_SLICE_NS         (NS_PER_MS) /* of the loop's time per turn, for watchers that are behind */
#define WATCH_BATCH_BYTES      (256u << 10) /* of events given at once to a watcher that is behind … */
#define WATCH_BATCH_REVISIONS  1000u        /* … or this many revisions, as in etcd */
#define WATCH_REVISION_MAX     (128u << 20) /* bytes of events of one revision */
#define WATCH_LOOK_MAX         10000u       /* watchers looked at to find the slowest */
#define WATCH_LIVE_CHANGES_MAX 256u /* a larger transaction is delivered in turns, like history */

/* ---- Listeners ---- */

struct change {
    struct slice key;
    struct revision rev;
    bool deleted;
    bool created;         /* the key was not alive before, not even within the transaction */
    struct slice encoded; /* the KeyValue; of a delete only its key is set */
};

struct listener {
    struct list link; /* in its interval, or about to be called */
    struct kv *kv;    /* NULL: not listening */
    struct interval *interval;
    /* Valid for the call. May call listener_begin and listener_end of any listener. */
    void (*changed)(struct listener *l, const struct change *c);
};

/* Call l->changed, which the caller has set, for each further change of a key in [key, range_end).
 * The slices may be freed afterwards. */
void listener_begin(struct listener *l, struct kv *kv, struct slice key, struct slice range_end);
void listener_end(struct listener *l); /* harmless when not listening */

/* ---- Watchers ---- */

#define WATCH_NO_PUT    1u /* leave out events of this kind */
#define WATCH_NO_DELETE 2u
#define WATCH_PREV_KV   4u /* with the previous pair, if it can still be read */
#define WATCH_KINDS     8u

/* Events of one or more whole revisions. */
struct watch_events {
    int64_t revision;     /* for the header: the watcher has every event up to this revision */
    struct blob *encoded; /* fields `events` of a WatchResponse; share it to keep it */
};

struct watcher;
struct watcher_ops {
    /* Does the owner take events now? False: the watcher stops, until watcher_go_on. */
    bool (*wants)(struct watcher *w);
    void (*events)(struct watcher *w, const struct watch_events *e);
    /* The watcher was closed: a compaction has removed its next events. */
    void (*lost)(struct watcher *w, int64_t compacted);
    /* The watcher was closed: RC_CORRUPT, or RC_LIMIT for a revision above WATCH_REVISION_MAX. */
    void (*failed)(struct watcher *w, enum rc rc);
};

enum watcher_state { WATCHER_CLOSED, WATCHER_CURRENT, WATCHER_BEHIND, WATCHER_STOPPED };

struct watcher {
    const struct watcher_ops *ops;
    struct kv *kv;
    struct interval *interval;
    struct list member; /* in its interval */
    struct list turn;   /* among those behind, or stopped */
    struct revision at; /* it has received everything before this revision */
    enum watcher_state state;
};

/* Watch [key, range_end) from revision `from` on; 0: from the next one. Events come in later turns
 * of the loop, never within this call. Callbacks must not open or close watchers. The caller owns w
 * and sets ops; the slices may be freed afterwards. */
void watcher_open(struct watcher *w, struct kv *kv, struct slice key, struct slice range_end,
                  unsigned kind, int64_t from);
void watcher_close(struct watcher *w); /* harmless when closed */
void watcher_go_on(struct watcher *w); /* harmless when not stopped */

/* Has it received everything up to the current revision? */
static inline bool watcher_is_current(const struct watcher *w)
{
    return w->state == WATCHER_CURRENT;
}

struct watch_stats {
    size_t watchers;
    size_t slow; /* watchers that are behind or stopped */
    size_t intervals;
    uint64_t events; /* batches given so far */
};
void watch_stats(const struct kv *kv, struct watch_stats *out);

/* The watchers, behind or stopped, that lack the most revisions, the worst first: at most max,
 * among the first WATCH_LOOK_MAX. Returns how many. Valid until one is closed. */
size_t watch_slowest(const struct kv *kv, struct watcher **out, size_t max);

#endif
