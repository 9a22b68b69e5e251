/* waiting - writes that wait until log and storage have room for them.
 *
 * The bytes in flight are bounded. So batches of the log and of storage stay short, and a client
 * that writes little is not delayed by one that writes much. What exceeds the bound waits here, in
 * a fair queue. Only when this queue is full, too, is a write refused: the newest of the connection
 * with the most bytes. Small writes have a queue of their own, which is served first and may use
 * room that large ones must leave free. */
#ifndef MOAT_DB_MEMBER_WAITING_H
#define MOAT_DB_MEMBER_WAITING_H

#include "core/base/buf.h"
#include "core/base/fair.h"
#include "db/state/state.h"

#define WAITING_BYTES_MAX (128u << 20) /* that wait */
#define WAITING_SMALL     (64u << 10)  /* an entry up to this size is small */
/* Bytes in flight through the log up to which a large entry may follow … */
#define WAITING_LOG_LARGE   (8u << 20)
#define WAITING_LOG_SMALL   (16u << 20) /* … and up to which a small one may */
#define WAITING_STORE_LARGE (48u << 20) /* the same for bytes that wait for storage */
#define WAITING_STORE_SMALL STATE_UNFLUSHED_MAX
/* Subtracted from these two while storage lives on its reserve. */
#define WAITING_WITHHELD (44u << 20)

/* The limits above. The simulation has few writes and so uses smaller ones. */
struct waiting_limits {
    size_t bytes_max;
    size_t small;
    size_t log_large, log_small;
    size_t store_large, store_small;
    size_t withheld;
};
extern const struct waiting_limits waiting_defaults;

/* What is in flight. */
struct waiting_load {
    size_t log;   /* bytes proposed and not applied yet */
    size_t store; /* bytes applied and not in storage yet */
};

struct waiter { /* embedded in what waits */
    struct fair_item fair;
    struct list by_age;
    struct buf entry;
};

struct waiting {
    const struct waiting_limits *limits;
    struct fair small;
    struct fair large;
    struct list by_age; /* of both, oldest first */
    struct list *again; /* the last one there that waits again; before it are only such */
};

void waiting_init(struct waiting *w, const struct waiting_limits *limits);
/* May an entry of this size go at once, without waiting? */
bool waiting_may_pass(const struct waiting *w, size_t bytes, struct waiting_load load);
/* waiter->entry is set. */
void waiting_add(struct waiting *w, struct waiter *waiter, uint64_t origin);
/* The same for one that has been on its way before: it is older than those that have not. */
void waiting_add_again(struct waiting *w, struct waiter *waiter, uint64_t origin);
/* Each of these removes and returns a waiter, or NULL: the next that may go now; … */
struct waiter *waiting_next(struct waiting *w, struct waiting_load load);
/* … one to refuse while more than bytes_max wait: the newest of the connection with the most; … */
struct waiter *waiting_excess(struct waiting *w);
/* … the oldest for which is() is true; … */
struct waiter *waiting_pick(struct waiting *w, bool (*is)(struct waiter *waiter));
/* … any, for a stop; … */
struct waiter *waiting_any(struct waiting *w);
/* … the oldest, if old() says that it has waited too long. */
struct waiter *waiting_old(struct waiting *w, bool (*old)(void *arg, struct waiter *waiter),
                           void *arg);
void waiting_check(const struct waiting *w);

static inline bool waiting_empty(const struct waiting *w)
{
    return list_empty(&w->by_age);
}

#endif
