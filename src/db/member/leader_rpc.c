/* Questions that only the leader can answer: it knows when leases end, and how far each member is.
 * They change nothing if they are repeated, so one that may have been lost is put again. */
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/member/inner.h"

#include <stdlib.h>

static void end(struct member_ask *a, enum rc rc, int64_t value)
{
    list_remove(&a->link);
    a->done(a, rc, value);
}

/* ---- Here, while we lead ---- */

static void renewed(struct lessor_renewal *r, enum rc rc, int64_t ttl)
{
    struct member_ask *a = CONTAINER_OF(r, struct member_ask, renewal);
    if (rc == RC_NOT_LEADER)
        a->asked = 0; /* the next leader is asked */
    else
        end(a, rc, ttl);
}

static void tell_time_left(struct member *m, struct member_ask *a)
{
    const struct lease *l = leases_find(state_leases(m->state), a->id);
    end(a, l ? RC_OK : RC_NOT_FOUND, l ? (int64_t)lessor_left_ns(state_lessor(m->state), l) : 0);
}

static void tell_progress(struct member *m, struct member_ask *a)
{
    uint64_t id = (uint64_t)a->id;
    uint64_t last = wal_next_index(m->wal) - 1;
    bool there = quorum_address(m->quorum, id);
    uint64_t has = id == m->id.member ? last : quorum_match(m->quorum, id);
    end(a, there ? RC_OK : RC_NOT_FOUND, last > 0 ? (int64_t)(has * 1000 / last) : 0);
}

static bool asks_for_forwards(const struct member_ask *a)
{
    return a->question == MEMBER_PROGRESS && a->id == MEMBER_FORWARDS_DONE;
}

static bool can_answer(const struct member *m, const struct member_ask *a)
{
    return m->minds_leases && !(asks_for_forwards(a) && forward_pending_before(m, a->number));
}

static void answer_here(struct member *m, struct member_ask *a)
{
    switch (a->question) {
    case MEMBER_RENEW:
        lessor_renew(state_lessor(m->state), a->id, &a->renewal);
        return;
    case MEMBER_TIME_LEFT:
        tell_time_left(m, a);
        return;
    case MEMBER_PROGRESS:
        if (asks_for_forwards(a))
            end(a, RC_OK, (int64_t)state_applied(m->state));
        else
            tell_progress(m, a);
        return;
    }
}

/* ---- Elsewhere ---- */

static void put_question(struct member *m, const struct member_ask *a)
{
    struct buf message = {0};
    buf_append_u8(&message, MEMBER_MESSAGE_ASK);
    buf_append_u8(&message, (uint8_t)a->question);
    buf_append_u64(&message, a->number);
    buf_append_u64(&message, (uint64_t)a->id);
    quorum_say(m->quorum, a->asked, buf_slice(&message));
    buf_fini(&message);
}

/* Put the question unless it was, or nobody leads. a may be gone after. */
static void step(struct member *m, struct member_ask *a)
{
    uint64_t leader = quorum_route(m->quorum);
    bool early = leader == m->id.member && !can_answer(m, a);
    if (leader == 0 || a->asked == leader || early)
        return;
    a->asked = leader;
    if (leader == m->id.member)
        answer_here(m, a);
    else
        put_question(m, a);
}

/* Who is answered may ask again, but none of the others is answered within. */
void asks_step(struct member *m)
{
    list_each (item, &m->asks)
        step(m, CONTAINER_OF(item, struct member_ask, link));
}

void asks_repeat(struct member *m, uint64_t asked)
{
    list_each (item, &m->asks) {
        struct member_ask *a = CONTAINER_OF(item, struct member_ask, link);
        if (a->asked == asked)
            a->asked = 0;
    }
}

void member_ask(struct member *m, enum member_question question, int64_t id, struct member_ask *a)
{
    *a = (struct member_ask){.done = a->done,
                             .member = m,
                             .renewal = {.done = renewed},
                             .question = question,
                             .id = id,
                             .number = ++m->next_id,
                             .due_ns = member_due(m)};
    list_init(&a->renewal.link);
    list_add_tail(&m->asks, &a->link);
    step(m, a);
}

void member_ask_cancel(struct member_ask *a)
{
    if (!a->member || list_empty(&a->link))
        return;
    list_remove(&a->link);
    lessor_cancel(&a->renewal);
}

static void give_up(struct member *m, enum rc rc)
{
    struct member_ask *a = CONTAINER_OF(m->asks.next, struct member_ask, link);
    lessor_cancel(&a->renewal);
    end(a, rc, 0);
}

void asks_give_up(struct member *m, uint64_t now)
{
    while (!list_empty(&m->asks) &&
           CONTAINER_OF(m->asks.next, struct member_ask, link)->due_ns <= now)
        give_up(m, RC_TIMEOUT);
}

void asks_refuse_all(struct member *m)
{
    while (!list_empty(&m->asks))
        give_up(m, RC_CLOSED);
}

/* ---- For others ---- */

/* Another member's question. It is answered once a quorum has said that we still lead: a new leader
 * would end the lease by its own clock. */
struct foreign_ask {
    struct member_read leading;
    struct member_ask ask;
    uint64_t from;
    uint64_t number;
};

static void say_answer(struct member *m, const struct foreign_ask *f, enum rc rc, int64_t value)
{
    struct buf message = {0};
    buf_append_u8(&message, MEMBER_MESSAGE_ANSWER);
    buf_append_u64(&message, f->number);
    buf_append_u8(&message, (uint8_t)(rc == RC_OK ? 0 : rc == RC_NOT_FOUND ? 1 : 2));
    buf_append_u64(&message, (uint64_t)value);
    quorum_say(m->quorum, f->from, buf_slice(&message));
    buf_fini(&message);
}

static void foreign_done(struct member_ask *a, enum rc rc, int64_t value)
{
    struct foreign_ask *f = CONTAINER_OF(a, struct foreign_ask, ask);
    if (rc != RC_TIMEOUT && rc != RC_CLOSED)
        say_answer(a->member, f, rc, value);
    free(f);
}

static void foreign_leads(struct member_read *r, enum rc rc)
{
    struct foreign_ask *f = CONTAINER_OF(r, struct foreign_ask, leading);
    if (rc == RC_OK)
        member_ask(r->member, f->ask.question, f->ask.id, &f->ask);
    else
        free(f);
}

static enum rc receive_answer(struct member *m, uint64_t from, struct rd *r)
{
    static const enum rc codes[] = {RC_OK, RC_NOT_FOUND, RC_AGAIN};
    uint64_t number = rd_u64(r);
    unsigned code = rd_u8(r);
    int64_t value = (int64_t)rd_u64(r);
    if (rd_done(r) != RC_OK || code >= ARRAY_LEN(codes))
        return RC_MALFORMED;
    list_each (item, &m->asks) {
        struct member_ask *a = CONTAINER_OF(item, struct member_ask, link);
        if (a->number != number || a->asked != from)
            continue;
        end(a, codes[code], value);
        break;
    }
    return RC_OK;
}

enum rc ask_receive(struct member *m, uint64_t from, unsigned kind, struct slice body)
{
    struct rd r = {.in = body};
    if (kind == MEMBER_MESSAGE_ANSWER)
        return receive_answer(m, from, &r);
    unsigned question = rd_u8(&r);
    uint64_t number = rd_u64(&r);
    int64_t id = (int64_t)rd_u64(&r);
    if (kind != MEMBER_MESSAGE_ASK || rd_done(&r) != RC_OK || question > MEMBER_PROGRESS)
        return RC_MALFORMED;
    struct foreign_ask *f = mem_zalloc(sizeof(*f));
    *f = (struct foreign_ask){.leading = {.done = foreign_leads}, .from = from, .number = number};
    f->ask = (struct member_ask){
        .done = foreign_done, .question = (enum member_question)question, .id = id};
    member_read(m, &f->leading);
    return RC_OK;
}
