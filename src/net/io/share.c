#include "net/io/share.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "net/io/conn_private.h"
#include "net/io/share_private.h"

#include <stdlib.h>

struct budget {
    struct list waiting;
    void (*run)(struct list *item);
    uint64_t turn; /* the loop iteration that `count` and `used_ns` refer to */
    uint64_t used_ns;
    unsigned count;
};

struct io_share {
    struct io_loop *loop;
    struct list in_busy;
    size_t refs;
    /* Socket events and the sending of output have separate time budgets, so that data read in one
     * loop iteration can still be sent in that iteration. */
    struct budget events, flushes;
};

static void run_event(struct list *item)
{
    struct share_event *e = CONTAINER_OF(item, struct share_event, link);
    e->serve(e);
}

static void run_flush(struct list *item)
{
    conn_flush(CONTAINER_OF(item, struct io_conn, in_dirty));
}

struct io_share *io_share_new(struct io_loop *loop)
{
    struct io_share *share = mem_alloc(sizeof(*share));
    *share = (struct io_share){
        .loop = loop, .refs = 1, .events.run = run_event, .flushes.run = run_flush};
    list_init(&share->in_busy);
    list_init(&share->events.waiting);
    list_init(&share->flushes.waiting);
    return share;
}

struct io_share *share_hold(struct io_share *share)
{
    if (share)
        share->refs++;
    return share;
}

void io_share_drop(struct io_share *share)
{
    if (!share || --share->refs > 0)
        return;
    must(list_empty(&share->events.waiting) && list_empty(&share->flushes.waiting));
    list_remove(&share->in_busy);
    free(share);
}

void io_conn_share(struct io_conn *c, struct io_share *share)
{
    must(!c->share && c->state != CONN_CLOSED);
    c->share = share_hold(share);
}

static bool has_room(const struct io_share *share, struct budget *b)
{
    if (b->turn != share->loop->stats.turns) {
        b->turn = share->loop->stats.turns;
        b->used_ns = 0;
        b->count = 0;
    }
    return b->count < IO_SHARE_MIN || b->used_ns < IO_SHARE_US * 1000ull;
}

/* Run one item (a socket event or a flush), and charge its time to the budget. The caller must hold
 * a reference to `share`, because the item may close the last connection that keeps `share`
 * alive. */
static void spend(const struct io_share *share, struct budget *b, struct list *item)
{
    uint64_t begun_ns = env_now_ns(&share->loop->env);
    b->run(item);
    b->used_ns += env_now_ns(&share->loop->env) - begun_ns;
    b->count++;
}

static void mark_busy(struct io_share *share)
{
    if (list_empty(&share->in_busy))
        list_add_tail(&share->loop->busy_shares, &share->in_busy);
}

/* Run the item now if the budget allows, or else queue it. Returns true if the item was queued. */
static bool submit(struct io_share *share, struct budget *b, struct list *item)
{
    must(list_empty(item));
    if (!list_empty(&b->waiting) || !has_room(share, b)) {
        list_add_tail(&b->waiting, item);
        mark_busy(share);
        return true;
    }
    spend(share_hold(share), b, item);
    io_share_drop(share);
    return false;
}

bool share_defers(struct io_share *share, struct share_event *e)
{
    return submit(share, &share->events, &e->link);
}

void share_flush(struct io_conn *c)
{
    (void)submit(c->share, &c->share->flushes, &c->in_dirty);
}

static void serve(struct io_share *share, struct budget *b)
{
    while (!list_empty(&b->waiting) && has_room(share, b))
        spend(share, b, list_pop(&b->waiting));
    if (!list_empty(&b->waiting))
        mark_busy(share);
}

void shares_serve(struct io_loop *loop)
{
    struct list round;
    list_init(&round);
    list_move_all(&round, &loop->busy_shares);
    for (struct list *item; (item = list_pop(&round));) {
        struct io_share *share = share_hold(CONTAINER_OF(item, struct io_share, in_busy));
        serve(share, &share->events);
        serve(share, &share->flushes);
        io_share_drop(share);
    }
}
