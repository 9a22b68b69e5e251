#include "db/raft/read_index.h"

#include "core/base/must.h"

void read_index_init(struct read_index *ri, uint64_t self, uint64_t number, void *arg,
                     void (*ask)(void *arg, uint64_t number, uint64_t term))
{
    *ri = (struct read_index){
        .self = self, .number = number, .finished = number, .arg = arg, .ask = ask};
    list_init(&ri->asking);
    list_init(&ri->queued);
    list_init(&ri->applying);
}

void read_index_add(struct read_index *ri, struct read_waiter *w)
{
    list_add_tail(&ri->queued, &w->link);
}

static uint64_t rounds_in_progress(const struct read_index *ri)
{
    return ri->number - ri->finished;
}

static bool is_in_progress(const struct read_index *ri, uint64_t number)
{
    return number > ri->finished && number <= ri->number;
}

bool read_index_is_delaying(const struct read_index *ri)
{
    return !list_empty(&ri->queued) && rounds_in_progress(ri) > 0 && !ri->may_overlap;
}

void read_index_overlap(struct read_index *ri)
{
    ri->may_overlap = true;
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

/* Complete the reads whose index is applied. The list is sorted by index. A `ready` callback may
 * start another read. */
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

static bool needs_round(const struct read_index *ri)
{
    uint64_t most = ri->may_overlap ? READ_INDEX_ROUNDS_MAX : 1;
    return !list_empty(&ri->queued) && rounds_in_progress(ri) < most;
}

/* Start a round: one leadership confirmation that all queued reads share. The round gets a new
 * number, so that late responses to earlier rounds do not count for it. */
static void begin_round(struct read_index *ri, uint64_t leader, uint64_t index)
{
    if (rounds_in_progress(ri) == 0)
        ri->ack_n = 0;
    ri->number++;
    ri->leader = leader;
    ri->may_overlap = false;
    for (struct list *item = list_pop(&ri->queued); item; item = list_pop(&ri->queued)) {
        struct read_waiter *w = CONTAINER_OF(item, struct read_waiter, link);
        w->round = ri->number;
        w->index = index;
        list_add_tail(&ri->asking, item);
    }
}

/* Leadership is confirmed for all rounds up to `number`. Each read in those rounds now waits until
 * `index`, or its own read index if that is higher, is applied. */
static void confirm(struct read_index *ri, uint64_t number, uint64_t index)
{
    ri->finished = number;
    while (!list_empty(&ri->asking)) {
        struct read_waiter *w = CONTAINER_OF(ri->asking.next, struct read_waiter, link);
        if (w->round > number)
            return;
        list_remove(&w->link);
        if (w->index < index)
            w->index = index;
        if (w->elsewhere)
            w->ready(w, RC_OK);
        else
            list_add_tail(&ri->applying, &w->link);
    }
}

static size_t find_ack(const struct read_index *ri, uint64_t from)
{
    size_t i = 0;
    while (i < ri->ack_n && ri->acks[i].from != from)
        i++;
    return i;
}

static bool is_quorum(const struct read_index *ri, struct read_voters voters, uint64_t number)
{
    size_t yes = 0;
    for (size_t v = 0; v < voters.n; v++) {
        size_t at = find_ack(ri, voters.ids[v]);
        if (voters.ids[v] == ri->self || (at < ri->ack_n && ri->acks[at].number >= number))
            yes++;
    }
    return yes > voters.n / 2;
}

static void count_acks(struct read_index *ri, struct read_voters voters)
{
    while (rounds_in_progress(ri) > 0 && is_quorum(ri, voters, ri->finished + 1))
        confirm(ri, ri->finished + 1, 0);
}

void read_index_step(struct read_index *ri, uint64_t term, uint64_t committed, uint64_t applied,
                     struct read_voters voters)
{
    must(applied <= committed);
    /* If the unconfirmed reads began under another leader or in another term, the responses for
     * them are no longer valid, so start them again. */
    if (rounds_in_progress(ri) > 0 && (ri->leader != 0 || ri->term != term))
        read_index_restart(ri);
    count_acks(ri, voters);
    if (needs_round(ri)) {
        begin_round(ri, 0, committed);
        ri->term = term;
        ri->ask(ri->arg, ri->number, term);
        count_acks(ri, voters); /* a sole voter is its own quorum */
    }
    finish_applied(ri, applied);
}

void read_index_follow(struct read_index *ri, uint64_t leader, uint64_t applied)
{
    if (rounds_in_progress(ri) > 0 && ri->leader != leader)
        read_index_restart(ri);
    if (needs_round(ri)) {
        begin_round(ri, leader, 0);
        ri->ask_leader(ri->arg, leader, ri->number);
    }
    finish_applied(ri, applied);
}

void read_index_leader_answer(struct read_index *ri, uint64_t from, uint64_t number, uint64_t index)
{
    if (ri->leader == from && is_in_progress(ri, number))
        confirm(ri, number, index);
}

void read_index_answer(struct read_index *ri, uint64_t from, uint64_t number, uint64_t term)
{
    size_t at = find_ack(ri, from);
    if (ri->leader != 0 || !is_in_progress(ri, number) || term != ri->term)
        return;
    if (at == READ_INDEX_VOTERS_MAX)
        return;
    if (at == ri->ack_n)
        ri->acks[ri->ack_n++] = (struct read_ack){.from = from};
    if (number > ri->acks[at].number)
        ri->acks[at].number = number;
}

/* Put the reads back into the queue in their original order. The order matters because lease
 * renewals and expiries also wait as reads, and an expiry must not overtake an earlier renewal. */
void read_index_restart(struct read_index *ri)
{
    ri->finished = ri->number;
    move_all(&ri->asking, &ri->applying);
    move_all(&ri->queued, &ri->applying);
    move_all(&ri->applying, &ri->queued);
}

void read_index_repeat(struct read_index *ri)
{
    if (rounds_in_progress(ri) == 0)
        return;
    if (ri->leader == 0)
        ri->ask(ri->arg, ri->number, ri->term);
    else
        ri->ask_leader(ri->arg, ri->leader, ri->number);
}

void read_index_fail(struct read_index *ri)
{
    ri->finished = ri->number;
    finish_all(&ri->asking, RC_NOT_LEADER);
    finish_all(&ri->applying, RC_NOT_LEADER);
    finish_all(&ri->queued, RC_NOT_LEADER);
}
