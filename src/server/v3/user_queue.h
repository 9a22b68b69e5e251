/* user_queue - a round-robin queue over users and, within a user, over connections.
 *
 * The queue is meant for a few slow items: passwords to be hashed. The fair queue in
 * core/base/fair.h hashes its keys, so two keys may share a sub-queue by chance. Here each user is
 * scheduled separately, so a client that floods the queue with one user name cannot block another
 * user. Each operation scans all waiting items. */
#ifndef MOAT_SERVER_V3_USER_QUEUE_H
#define MOAT_SERVER_V3_USER_QUEUE_H

#include "core/base/list.h"
#include "core/base/slice.h"

#include <stdint.h>

struct user_queue_item { /* embed this struct in the request that waits in the queue */
    struct list link;
    struct slice user; /* must stay valid while the item is queued */
    uint64_t origin;   /* identifies the connection */
    /* Value of user_queue.served when an item of this user (user_served) or of this connection
     * (origin_served) was last dequeued. */
    uint64_t user_served;
    uint64_t origin_served;
    /* Number of items that this user has queued in total (user_waits) and on this connection
     * (origin_waits). */
    size_t user_waits;
    size_t origin_waits;
};

struct user_queue {
    struct list waiting; /* queued items, oldest first */
    uint64_t served;     /* number of items dequeued so far */
};

void user_queue_init(struct user_queue *t);
void user_queue_add(struct user_queue *t, struct user_queue_item *item, struct slice user,
                    uint64_t origin);
/* Remove and return the next item in round-robin order, or NULL if the queue is empty. */
struct user_queue_item *user_queue_next(struct user_queue *t);
/* Remove and return the item to reject when the queue is too long, or NULL if the queue is empty.
 * The function picks the user with the most items, then that user's connection with the most items,
 * then that connection's newest item. */
struct user_queue_item *user_queue_excess(struct user_queue *t);
/* Remove an item, which must be in the queue. */
void user_queue_remove(struct user_queue *t, struct user_queue_item *item);

#endif
