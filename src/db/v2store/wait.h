/* wait - v2 watches (?wait=true): clients that wait for one change or for a stream of changes in
 * V2_KEYS.
 *
 * Events are not queued. A waiter that cannot accept more events is paused, and later catches up
 * from the history. etcd's rules decide which waiters get an event (v2store/watcher_hub.go). */
#ifndef MOAT_DB_V2STORE_WAIT_H
#define MOAT_DB_V2STORE_WAIT_H

#include "core/base/list.h"
#include "db/v2store/store.h"

#define V2_WAITER_BYTES_MAX (64u << 20) /* Memory limit for all v2 watches and their paths. */

struct v2_waiters;

/* One watch. Embed it in the caller's struct, zero it, and set the first four fields. */
struct v2_waiter {
    /* Called from v2_apply or v2_wait_resume with an event's JSON, which ends with a newline and is
     * valid only during the call. A waiter that is not a stream has already ended at this point.
     * For a stream, return false to pause it. The callback may cancel and free any waiter,
     * including this one. */
    bool (*event)(struct v2_waiter *w, struct slice json);
    bool recursive;
    bool stream;
    uint64_t since; /* the waitIndex parameter; 0 waits for the next change */

    /* The remaining fields are private to the store. */
    struct v2_store *store; /* NULL while not waiting */
    struct v2_waiters *group;
    struct list link;
    struct list due;
    unsigned times; /* how many times the current event is to be delivered */
    bool paused;
    bool notified;
};

/* Register a waiter. It starts paused, so that the caller can first send response headers with
 * out->index. On failure, json gets an error body: V2_EVENT_INDEX_CLEARED, or V2_RAFT_INTERNAL if
 * V2_WAITER_BYTES_MAX is exceeded. The path is copied and need not be clean. */
void v2_wait(struct v2_store *s, struct v2_waiter *w, struct slice path, struct v2_outcome *out,
             struct buf *json);
/* Resume a paused waiter: deliver the events that it missed, and then each change as it happens.
 * Returns false and ends the waiter if some missed events are no longer in the history, which
 * cannot happen directly after v2_wait. Does nothing if the waiter is not paused. */
MUST_USE bool v2_wait_resume(struct v2_waiter *w);
/* Cancel a v2 watch. Does nothing if the watch is not active, for example because its store has
 * been freed. */
void v2_wait_cancel(struct v2_waiter *w);

#endif
