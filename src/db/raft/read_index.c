#include "db/raft/read_index.h"

#include "core/base/must.h"

void read_index_init(struct read_index *ri, uint64_t self, void *arg,
                     void (*ask)(void *arg, uint64_t number, uint64_t term))
{
    *ri = (struct read_index){.self = self, .arg = arg, .ask = ask};
    list_init(&ri->asking);
    list_init(&ri->queued);
    list_init(&ri->applying);
}

void read_index_add(struct read_index *ri, struct read_waiter *w)
{
    list_add_tail(&ri->queued, &w->link);
}

static void move_all(struct list *from, struct list *to)
{
    for (struct list *item = list_pop(from); item; item = list_pop(from))
        list_add_tail(to, item);
}

static void finish_all(struct list *waiters, enum rc rc)
{
    for (struct list *item = list_pop(waiters); item; item = list_pop(waiters)) {
        struct read_waiter *w = CONTAINER_OF(item, struct read_waiter, link);
        w->ready(w, rc);
    }
}

/* Those for whom enough is applied; they are in the order of what they need. Who is told may read
 * again within, and needs more then. */
static void finish_applied(struct read_index *ri, uint64_t applied)
{
    while (!list_empty(&ri->applying)) {
        struct read_waiter *w = CONTAINER_OF(ri->applying.next, struct read_waiter, link);
        if (w->index > applied)
            return;
        list_remove(&w->link);
        w->ready(w, RC_OK);
    }
}

/* The number is increased first, so that answers still in flight belong to an older question. */
static void begin_round(struct read_index *ri, uint64_t leader)
{
    ri->number++;
    ri->leader = leader;
    ri->out = true;
    move_all(&ri->queued, &ri->asking);
}

static void ask_voters(struct read_index *ri, uint64_t term, uint64_t committed)
{
    begin_round(ri, 0);
    ri->term = term;
    ri->index = committed;
    ri->acked[0] = ri->self;
    ri->acked_n = 1;
    ri->ask(ri->arg, ri->number, term);
}

/* The round is over: who reads elsewhere goes at once, the others when `index` is applied. */
static void confirm(struct read_index *ri, uint64_t index)
{
    ri->out = false;
    for (struct list *item = list_pop(&ri->asking); item; item = list_pop(&ri->asking)) {
        struct read_waiter *w = CONTAINER_OF(item, struct read_waiter, link);
        w->index = index;
        if (w->elsewhere)
            w->ready(w, RC_OK);
        else
            list_add_tail(&ri->applying, item);
    }
}

static bool is_quorum(const struct read_index *ri, struct read_voters voters)
{
    size_t yes = 0;
    for (size_t v = 0; v < voters.n; v++)
        for (size_t a = 0; a < ri->acked_n; a++)
            if (ri->acked[a] == voters.ids[v]) {
                yes++;
                break;
            }
    return yes > voters.n / 2;
}

void read_index_step(struct read_index *ri, uint64_t term, uint64_t committed, uint64_t applied,
                     struct read_voters voters)
{
    must(applied <= committed);
    /* Leader again, but in another term: the old answers prove nothing. */
    if (ri->out && (ri->leader != 0 || ri->term != term))
        read_index_restart(ri);
    if (!ri->out && !list_empty(&ri->queued))
        ask_voters(ri, term, committed);
    if (ri->out && is_quorum(ri, voters)) {
        confirm(ri, ri->index);
        if (!list_empty(&ri->queued))
            ask_voters(ri, term, committed);
    }
    finish_applied(ri, applied);
}

void read_index_follow(struct read_index *ri, uint64_t leader, uint64_t applied)
{
    if (ri->out && ri->leader != leader)
        read_index_restart(ri);
    if (!ri->out && !list_empty(&ri->queued)) {
        begin_round(ri, leader);
        ri->ask_leader(ri->arg, leader, ri->number);
    }
    finish_applied(ri, applied);
}

void read_index_leader_answer(struct read_index *ri, uint64_t from, uint64_t number, uint64_t index)
{
    if (ri->out && ri->leader == from && number == ri->number)
        confirm(ri, index);
}

void read_index_answer(struct read_index *ri, uint64_t from, uint64_t number, uint64_t term)
{
    if (!ri->out || ri->leader != 0 || number != ri->number || term != ri->term)
        return;
    for (size_t i = 0; i < ri->acked_n; i++)
        if (ri->acked[i] == from)
            return;
    if (ri->acked_n < READ_INDEX_VOTERS_MAX)
        ri->acked[ri->acked_n++] = from;
}

void read_index_restart(struct read_index *ri)
{
    ri->out = false;
    move_all(&ri->applying, &ri->queued);
    move_all(&ri->asking, &ri->queued);
}

void read_index_repeat(struct read_index *ri)
{
    if (ri->out && ri->leader == 0)
        ri->ask(ri->arg, ri->number, ri->term);
    else if (ri->out)
        ri->ask_leader(ri->arg, ri->leader, ri->number);
}

void read_index_fail(struct read_index *ri)
{
    ri->out = false;
    finish_all(&ri->asking, RC_NOT_LEADER);
    finish_all(&ri->applying, RC_NOT_LEADER);
    finish_all(&ri->queued, RC_NOT_LEADER);
}
