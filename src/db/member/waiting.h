/* waiting - the queue of writes that wait for capacity in the log and the database.
 *
 * The number of bytes in flight is limited. This keeps WAL and database batches short, so that a
 * client that writes little is not delayed by one that writes a lot. Writes over the limit wait
 * here, in a fair queue. Only when this queue is also full is a write rejected, namely the newest
 * write of the connection with the most queued bytes. Small writes have their own queue, which is
 * served first and may use capacity that large writes must leave free. */
#ifndef MOAT_DB_MEMBER_WAITING_H
#define MOAT_DB_MEMBER_WAITING_H

#include "core/base/buf.h"
#include "core/base/fair.h"
#include "db/state/state.h"

#define WAITING_BYTES_MAX (128u << 20) /* maximum total size of the queued writes */
#define WAITING_SMALL     (64u << 10)  /* an entry up to this size counts as small */
/* A large entry may be proposed while fewer than this many bytes are in flight in the log. */
#define WAITING_LOG_LARGE (8u << 20)
/* A small entry may be proposed while fewer than this many bytes are in flight in the log. */
#define WAITING_LOG_SMALL (16u << 20)
/* A large entry (WAITING_STORE_LARGE) or a small entry (WAITING_STORE_SMALL) may be proposed while
 * fewer than this many applied bytes wait to be written to the database. */
#define WAITING_STORE_LARGE (48u << 20)
#define WAITING_STORE_SMALL STATE_UNFLUSHED_MAX
/* Subtracted from both WAITING_STORE_* limits while the database is using its reserved space. */
#define WAITING_WITHHELD (44u << 20)

/* The limits of the write queue. The simulator makes few writes, so it uses smaller limits than the
 * defaults. */
struct waiting_limits {
    size_t bytes_max;
    size_t small;
    size_t log_large, log_small;
    size_t store_large, store_small;
    size_t withheld;
};
extern const struct waiting_limits waiting_defaults;

/* The number of bytes that have been proposed but are not yet in the database. */
struct waiting_load {
    size_t log;   /* bytes proposed but not yet applied */
    size_t store; /* bytes applied but not yet in the database */
};

struct waiter { /* embedded in a queued write */
    struct fair_item fair;
    struct list by_age;
    struct buf entry;
};

struct waiting {
    const struct waiting_limits *limits;
    struct fair small;
    struct fair large;
    struct list by_age; /* the writes of both queues, oldest first */
    /* The last requeued write in by_age. All requeued writes are at the front of that list. */
    struct list *again;
};

void waiting_init(struct waiting *w, const struct waiting_limits *limits);
/* Return true if an entry of this size may be proposed without waiting. */
bool waiting_may_pass(const struct waiting *w, size_t bytes, struct waiting_load load);
/* Queue a write. waiter->entry must be set. */
void waiting_add(struct waiting *w, struct waiter *waiter, uint64_t origin);
/* Queue a write that was proposed before. It counts as older than the writes that were never
 * proposed. */
void waiting_add_again(struct waiting *w, struct waiter *waiter, uint64_t origin);
/* Remove and return the next write that may be proposed now, or NULL. */
struct waiter *waiting_next(struct waiting *w, struct waiting_load load);
/* If more than bytes_max is queued, remove and return the write to reject: the newest one of the
 * connection with the most queued bytes. Otherwise return NULL. */
struct waiter *waiting_excess(struct waiting *w);
/* Remove and return the oldest write for which is() returns true, or NULL. */
struct waiter *waiting_pick(struct waiting *w, bool (*is)(struct waiter *waiter));
/* Remove and return any queued write, or NULL. Used at shutdown. */
struct waiter *waiting_any(struct waiting *w);
/* Remove and return the oldest write if old() says that it has waited too long; otherwise return
 * NULL. */
struct waiter *waiting_old(struct waiting *w, bool (*old)(void *arg, struct waiter *waiter),
                           void *arg);
void waiting_check(const struct waiting *w);

static inline bool waiting_empty(const struct waiting *w)
{
    return list_empty(&w->by_age);
}

#endif
