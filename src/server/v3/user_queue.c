#include "server/v3/user_queue.h"

static struct user_queue_item *item_of(struct list *link)
{
    return CONTAINER_OF(link, struct user_queue_item, link);
}

static bool same_origin(const struct user_queue_item *a, const struct user_queue_item *b)
{
    return a->origin == b->origin;
}

void user_queue_init(struct user_queue *t)
{
    list_init(&t->waiting);
    t->served = 0;
}

/* Add an item to the queue. A user that has no other item in the queue counts as the most recently
 * served user, so it does not overtake the users who are already waiting. */
void user_queue_add(struct user_queue *t, struct user_queue_item *item, struct slice user,
                    uint64_t origin)
{
    *item = (struct user_queue_item){.user = user,
                                     .origin = origin,
                                     .user_served = t->served,
                                     .origin_served = t->served,
                                     .user_waits = 1,
                                     .origin_waits = 1};
    list_each (at, &t->waiting) {
        struct user_queue_item *other = item_of(at);
        if (!slice_eq(other->user, user))
            continue;
        item->user_served = other->user_served;
        item->user_waits = ++other->user_waits;
        if (same_origin(other, item)) {
            item->origin_served = other->origin_served;
            item->origin_waits = ++other->origin_waits;
        }
    }
    list_add_tail(&t->waiting, &item->link);
}

void user_queue_remove(struct user_queue *t, struct user_queue_item *item)
{
    list_remove(&item->link);
    list_each (at, &t->waiting) {
        struct user_queue_item *other = item_of(at);
        if (!slice_eq(other->user, item->user))
            continue;
        other->user_waits--;
        if (same_origin(other, item))
            other->origin_waits--;
    }
}

struct user_queue_item *user_queue_next(struct user_queue *t)
{
    struct user_queue_item *next = NULL;
    list_each (at, &t->waiting) {
        struct user_queue_item *item = item_of(at);
        if (!next || item->user_served < next->user_served ||
            (item->user_served == next->user_served && slice_eq(item->user, next->user) &&
             item->origin_served < next->origin_served))
            next = item;
    }
    if (!next)
        return NULL;
    user_queue_remove(t, next);
    t->served++;
    list_each (at, &t->waiting) {
        struct user_queue_item *other = item_of(at);
        if (!slice_eq(other->user, next->user))
            continue;
        other->user_served = t->served;
        if (same_origin(other, next))
            other->origin_served = t->served;
    }
    return next;
}

struct user_queue_item *user_queue_excess(struct user_queue *t)
{
    struct user_queue_item *most = NULL;
    list_each (at, &t->waiting) {
        struct user_queue_item *item = item_of(at);
        if (!most || item->user_waits > most->user_waits ||
            (item->user_waits == most->user_waits && item->origin_waits >= most->origin_waits))
            most = item;
    }
    if (most)
        user_queue_remove(t, most);
    return most;
}
