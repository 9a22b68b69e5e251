/* user_queue - a round-robin queue over users and, within a user, over connections.
 *
 * It is meant for a few slow items: passwords to be hashed. The fair queue in core/base/fair.h
 * hashes its keys, so two keys may share a turn by chance. Here two users never share a turn, so a
 * client that floods the queue with one user name cannot block another user. Each operation scans
 * all waiting items. */
#ifndef MOAT_SERVER_V3_USER_QUEUE_H
#define MOAT_SERVER_V3_USER_QUEUE_H

#include "core/base/list.h"
#include "core/base/slice.h"

#include <stdint.h>

struct user_queue_item { /* embed it in the struct that waits */
    struct list link;
    struct slice user; /* must stay valid while the item is queued */
    uint64_t origin;   /* identifies the connection */
    /* Value of user_queue.served at the last turn of the user and (next field) of the
     * connection. */
    uint64_t user_served;
    uint64_t origin_served;
    /* Number of queued items of the user and (next field) of the user on this connection. */
    size_t user_waits;
    size_t origin_waits;
};

struct user_queue {
    struct list waiting; /* queued items, oldest first */
    uint64_t served;     /* number of turns so far */
};

void user_queue_init(struct user_queue *t);
void user_queue_add(struct user_queue *t, struct user_queue_item *item, struct slice user,
                    uint64_t origin);
/* Remove and return the item whose turn is next, or NULL if the queue is empty. */
struct user_queue_item *user_queue_next(struct user_queue *t);
/* Remove and return the item to reject when the queue is too long, or NULL if it is empty. That is
 * the newest item of the user with the most items, from that user's connection with the most
 * items. */
struct user_queue_item *user_queue_excess(struct user_queue *t);
/* Remove an item, which must be in the queue. */
void user_queue_remove(struct user_queue *t, struct user_queue_item *item);

#endif
