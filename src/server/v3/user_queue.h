/* user_queue - a queue that serves users in turn, and each user's connections in turn.
 *
 * For a few items that take long each: passwords to be hashed. The fair queue in core/base/fair.h
 * hashes origins, so two may share a turn by chance. Here a user never shares one, and whoever
 * floods the queue with one name cannot keep another user out. Each call walks over all waiting
 * items. */
#ifndef MOAT_SERVER_V3_USER_QUEUE_H
#define MOAT_SERVER_V3_USER_QUEUE_H

#include "core/base/list.h"
#include "core/base/slice.h"

#include <stdint.h>

struct user_queue_item { /* embedded in what waits */
    struct list link;
    struct slice user;    /* borrowed while it waits */
    uint64_t origin;      /* the connection */
    uint64_t user_served; /* when the user, and the connection, had its last turn */
    uint64_t origin_served;
    size_t user_waits; /* items that wait: of the user, and of the user on this connection */
    size_t origin_waits;
};

struct user_queue {
    struct list waiting; /* oldest first */
    uint64_t served;     /* turns so far */
};

void user_queue_init(struct user_queue *t);
void user_queue_add(struct user_queue *t, struct user_queue_item *item, struct slice user,
                    uint64_t origin);
/* Each of these removes and returns an item, or NULL when none waits: the one whose turn it is;
 * … */
struct user_queue_item *user_queue_next(struct user_queue *t);
/* … the newest item of the user with the most, from the connection with the most of them., by the
 * connection that has most of the user's. */
struct user_queue_item *user_queue_excess(struct user_queue *t);
/* Remove this item, which is waiting. */
void user_queue_remove(struct user_queue *t, struct user_queue_item *item);

#endif
