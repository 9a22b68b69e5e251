/* wait - clients that wait for a change in V2_KEYS (?wait=true), once or as a stream.
 *
 * Nothing is queued for a waiter. One that cannot take more pauses, and later goes on out of the
 * history. Who is told of what is etcd's rule (v2store/watcher_hub.go). */
#ifndef MOAT_DB_V2STORE_WAIT_H
#define MOAT_DB_V2STORE_WAIT_H

#include "core/base/list.h"
#include "db/v2store/store.h"

#define V2_WAITER_BYTES_MAX (64u << 20) /* of all waiters and their paths */

struct v2_waiters;

/* Embed it, zeroed, with the first four fields set. */
struct v2_waiter {
    /* An event's JSON, with its line feed; borrowed for the call, which comes from within v2_apply
     * or v2_wait_resume. A waiter that is no stream has ended by then. A stream returns whether it
     * can take more; if not, it is paused. The callee may cancel and free any waiter, this one too.
     */
    bool (*event)(struct v2_waiter *w, struct slice json);
    bool recursive;
    bool stream;
    uint64_t since; /* waitIndex; 0: the next change */

    /* the store's own */
    struct v2_store *store; /* NULL: it does not wait */
    struct v2_waiters *group;
    struct list link;
    struct list due;
    unsigned times; /* that it is due */
    bool paused;
    bool told;
};

/* Begin to wait, paused, so that the caller can first send its headers with out->index. Fails, with
 * a body in json, with V2_EVENT_INDEX_CLEARED, or with V2_RAFT_INTERNAL above V2_WAITER_BYTES_MAX.
 * The path is copied, and need not be clean. */
void v2_wait(struct v2_store *s, struct v2_waiter *w, struct slice path, struct v2_outcome *out,
             struct buf *json);
/* Tell it what it has missed, then each change as it happens. False: the history no longer has all
 * that it missed, and it has ended; never so right after v2_wait. Harmless when it is not paused.
 */
MUST_USE bool v2_wait_resume(struct v2_waiter *w);
/* Harmless when it does not wait; and none does once the store was freed. */
void v2_wait_cancel(struct v2_waiter *w);

#endif
