#include "etcd/rpc/credit.h"

static void report_all(struct credits *all)
{
    struct list due;
    list_init(&due);
    list_move_all(&due, &all->due);
    all->urgent = false;
    for (struct list *item = list_pop(&due); item; item = list_pop(&due)) {
        struct credit *c = CONTAINER_OF(item, struct credit, link);
        size_t bytes = c->bytes;
        c->bytes = 0;
        c->report(c, bytes);
    }
}

static void fire(struct timer *t)
{
    report_all(CONTAINER_OF(t, struct credits, timer));
}

void credits_turn(struct credits *all)
{
    if (!all->urgent)
        return;
    timer_stop(all->env->timers, &all->timer);
    report_all(all);
}

void credits_init(struct credits *all, struct env *env)
{
    *all = (struct credits){.env = env, .timer.fire = fire};
    list_init(&all->due);
}

void credit_add(struct credits *all, struct credit *c, size_t bytes)
{
    if (bytes == 0)
        return;
    bool urgent = c->bytes < CREDIT_URGENT_BYTES && c->bytes + bytes >= CREDIT_URGENT_BYTES;
    if (c->bytes == 0)
        list_add_tail(&all->due, &c->link);
    c->bytes += bytes;
    if ((urgent && !all->urgent) || !timer_active(&all->timer))
        env_after(all->env, &all->timer, urgent ? 0 : NS_PER_MS);
    all->urgent = all->urgent || urgent;
}

void credit_drop(struct credits *all, struct credit *c)
{
    if (c->bytes > 0)
        list_remove(&c->link);
    c->bytes = 0;
    if (list_empty(&all->due)) {
        timer_stop(all->env->timers, &all->timer);
        all->urgent = false;
    }
}
