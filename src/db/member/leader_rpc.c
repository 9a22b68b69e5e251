/* Requests that only the leader can answer, because only it knows lease deadlines and each member's
 * replication progress. The requests are idempotent, so one that may have been lost is sent
 * again. */
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/member/inner.h"
#include "db/member/lease_messages.h"

#include <stdlib.h>

/* An unanswered lease renewal is sent a second time after this delay. */
#define COPY_NS (250ull * NS_PER_MS)

/* The errors that can accompany RC_PERMISSION. An answer to a peer carries the index into this
 * table. */
static const enum etcd_error denials[] = {ETCD_PERMISSION_DENIED, ETCD_NOT_CAPABLE, ETCD_USER_EMPTY,
                                          ETCD_INVALID_AUTH_TOKEN, ETCD_AUTH_OLD_REVISION};

/* Send a lease message on the connection that the peer opened, if possible. The normal connection
 * may have large log entries queued, and a lease could expire while its renewal waits behind them.
 * Returns false if the normal connection was used. */
static bool send_urgent(struct member *m, uint64_t to, struct slice message)
{
    if (m->opt.send_back && m->opt.send_back(m->opt.arg, to, message))
        return true;
    consensus_send(m->consensus, to, message);
    return false;
}

static void unlist(struct leader_rpc *a)
{
    if (a->member->next_rpc == &a->link)
        a->member->next_rpc = a->link.next;
    list_remove(&a->link);
}

static void finish_rpc(struct leader_rpc *a, enum rc rc, int64_t value)
{
    unlist(a);
    a->done(a, rc, value);
}

/* ---- Answering on the leader ---- */

static void renewed(struct lessor_renewal *r, enum rc rc, int64_t ttl)
{
    struct leader_rpc *a = CONTAINER_OF(r, struct leader_rpc, renewal);
    if (rc == RC_NOT_LEADER)
        a->asked = 0; /* send the request again to the next leader */
    else
        finish_rpc(a, rc, ttl);
}

/* Authorize and perform a lease renewal, after a linearizable read has finished. All entries
 * committed before the renewal are now applied. So the permissions are current, and a lease that
 * was just granted is not reported as missing (etcd#13932). */
static void authorize_and_renew(struct member_read *r, enum rc rc)
{
    struct leader_rpc *a = CONTAINER_OF(r, struct leader_rpc, confirmation);
    struct state *s = a->member->state;
    /* The read timed out, but the renewal has not: a stalled disk makes all reads time out early.
     * So retry the renewal. */
    if (rc == RC_TIMEOUT) {
        a->asked = 0;
        return;
    }
    if (rc != RC_OK) {
        finish_rpc(a, rc, 0);
        return;
    }
    enum etcd_error e =
        auth_may_renew(state_auth(s), a->caller, leases_find(state_leases(s), a->id));
    if (e == ETCD_OK)
        lessor_renew(state_lessor(s), a->id, &a->renewal);
    else
        finish_rpc(a, RC_PERMISSION, e);
}

static void answer_time_left(struct member *m, struct leader_rpc *a)
{
    const struct lease *l = leases_find(state_leases(m->state), a->id);
    finish_rpc(a, l ? RC_OK : RC_NOT_FOUND,
               l ? (int64_t)lessor_left_ns(state_lessor(m->state), l) : 0);
}

static void answer_progress(struct member *m, struct leader_rpc *a)
{
    uint64_t id = (uint64_t)a->id;
    uint64_t last = consensus_last_index(m->consensus);
    bool there = consensus_address(m->consensus, id);
    uint64_t has = id == m->id.member ? last : consensus_match(m->consensus, id);
    finish_rpc(a, there ? RC_OK : RC_NOT_FOUND, last > 0 ? (int64_t)(has * 1000 / last) : 0);
}

static void answer_linked_level(struct member *m, struct leader_rpc *a)
{
    uint64_t id = (uint64_t)a->id;
    const struct monitor_link *l = monitor_link_to(m, id);
    /* A connection stays open for seconds after its packets have stopped arriving. */
    bool silent = l && l->has_worked && l->heard_ticks == 0;
    finish_rpc(a, RC_OK, member_reaches(m, id) && !silent ? member_support(m, id).level : 0);
}

static bool asks_for_forwards(const struct leader_rpc *a)
{
    return a->question == MEMBER_PROGRESS && a->id == MEMBER_FORWARDS_DONE;
}

static bool can_answer(const struct member *m, const struct leader_rpc *a)
{
    if (a->question == MEMBER_TIME_LEFT && lease_handover_is_pending(m))
        return false;
    return m->expires_leases && !(asks_for_forwards(a) && forward_pending_before(m, a->number));
}

static void answer_here(struct member *m, struct leader_rpc *a)
{
    switch (a->question) {
    case MEMBER_RENEW:
        if (a->caller)
            member_read(m, &a->confirmation);
        else
            lessor_renew(state_lessor(m->state), a->id, &a->renewal);
        return;
    case MEMBER_TIME_LEFT:
        answer_time_left(m, a);
        return;
    case MEMBER_PROGRESS:
        if (asks_for_forwards(a))
            finish_rpc(a, RC_OK, (int64_t)state_applied(m->state));
        else
            answer_progress(m, a);
        return;
    case MEMBER_LINKED_LEVEL:
        answer_linked_level(m, a);
        return;
    }
}

/* ---- Sending requests to the leader ---- */

static void put_question(struct member *m, const struct leader_rpc *a)
{
    struct buf message = {0};
    buf_append_u8(&message, MEMBER_MESSAGE_ASK);
    buf_append_u8(&message, (uint8_t)a->question);
    buf_append_u64(&message, a->number);
    buf_append_u64(&message, (uint64_t)a->id);
    consensus_send(m->consensus, a->asked, buf_slice(&message));
    buf_fini(&message);
}

static void encode_renewal(const struct leader_rpc *a, struct buf *out)
{
    buf_append_u8(out, MEMBER_MESSAGE_RENEW);
    renewal_request_encode(&(struct renewal_request){a->number, a->id, *a->caller}, out);
}

static void forward_renewal(struct member *m, struct leader_rpc *a)
{
    AUTO(buf_fini) struct buf message = {0};
    if (!member_speaks_protocol_4(m, a->asked)) {
        finish_rpc(a, RC_PERMISSION, ETCD_NOT_CAPABLE);
        return;
    }
    encode_renewal(a, &message);
    a->copy_ns = send_urgent(m, a->asked, buf_slice(&message)) ? env_now_ns(m->env) + COPY_NS : 0;
}

/* Resend an unanswered lease renewal on the normal connection. The first attempt used the
 * connection that the peer opened. After an outage, TCP can leave one connection idle for seconds
 * while the other one works. */
static void send_copy_if_due(struct member *m, struct leader_rpc *a, uint64_t now)
{
    AUTO(buf_fini) struct buf message = {0};
    if (a->copy_ns == 0 || now < a->copy_ns || !member_speaks_protocol_4(m, a->asked) ||
        !consensus_is_connected(m->consensus, a->asked))
        return;
    a->copy_ns = 0;
    encode_renewal(a, &message);
    consensus_send(m->consensus, a->asked, buf_slice(&message));
}

/* Choose the member to send the request to, normally the leader. If no leader is connected, a lease
 * renewal goes to the last known leader, so that it arrives as soon as the link is back. If that
 * member is no longer the leader, it forwards the renewal. */
static uint64_t choose_addressee(const struct member *m, const struct leader_rpc *a)
{
    uint64_t leader = consensus_connected_leader(m->consensus);
    bool guesses = leader == 0 && a->caller && member_speaks_protocol_4(m, m->last_leader);
    return guesses ? m->last_leader : leader;
}

/* Send the request, unless there is no leader or it was already sent to this leader. `a` may have
 * been freed on return. */
static void send_if_due(struct member *m, struct leader_rpc *a)
{
    uint64_t leader = choose_addressee(m, a);
    bool early = leader == m->id.member && !can_answer(m, a);
    if (leader == 0 || a->asked == leader || early)
        return;
    a->asked = leader;
    a->copy_ns = 0;
    /* If this member was the leader earlier, a lease renewal may still be waiting for a
     * linearizable read here. Cancel that read, so that a slow local disk cannot delay the
     * renewal. */
    member_read_cancel(&a->confirmation);
    if (leader == m->id.member)
        answer_here(m, a);
    else if (a->caller)
        forward_renewal(m, a);
    else if (a->question == MEMBER_LINKED_LEVEL && !member_speaks_protocol_4(m, leader))
        finish_rpc(a, RC_VERSION, 0);
    else if (m->delegate)
        m->delegate->ask_leader(m->delegate, a);
    else
        put_question(m, a);
}

/* Send all requests that are due. Sending one can complete and free others, so the next list item
 * is kept in m->next_rpc, which `unlist` updates when it removes that item. */
void leader_rpc_step(struct member *m)
{
    for (struct list *item = m->leader_rpcs.next; item != &m->leader_rpcs; item = m->next_rpc) {
        m->next_rpc = item->next;
        send_if_due(m, CONTAINER_OF(item, struct leader_rpc, link));
    }
}

void leader_rpc_repeat(struct member *m, uint64_t asked)
{
    list_each (item, &m->leader_rpcs) {
        struct leader_rpc *a = CONTAINER_OF(item, struct leader_rpc, link);
        if (a->asked == asked)
            a->asked = 0;
    }
}

static void begin_rpc(struct member *m, enum leader_rpc_kind question, int64_t id,
                      const struct auth_caller *caller, struct leader_rpc *a)
{
    *a = (struct leader_rpc){.done = a->done,
                             .member = m,
                             .renewal = {.done = renewed},
                             .caller = caller,
                             .confirmation = {.done = authorize_and_renew},
                             .question = question,
                             .id = id,
                             .number = ++m->next_id,
                             .due_ns = member_due(m)};
    list_init(&a->renewal.link);
    list_add_tail(&m->leader_rpcs, &a->link);
    send_if_due(m, a);
}

void leader_rpc(struct member *m, enum leader_rpc_kind question, int64_t id, struct leader_rpc *a)
{
    begin_rpc(m, question, id, NULL, a);
}

void leader_rpc_renew(struct member *m, int64_t id, const struct auth_caller *caller,
                      struct leader_rpc *a)
{
    begin_rpc(m, MEMBER_RENEW, id, caller, a);
}

void leader_rpc_cancel(struct leader_rpc *a)
{
    if (!a->member || list_empty(&a->link))
        return;
    unlist(a);
    member_read_cancel(&a->confirmation);
    lessor_cancel(&a->renewal);
}

void member_leader_answer(struct member *m, uint64_t from, uint64_t number, enum rc rc,
                          int64_t value)
{
    list_each (item, &m->leader_rpcs) {
        struct leader_rpc *a = CONTAINER_OF(item, struct leader_rpc, link);
        if (a->number != number || a->asked != from || (rc == RC_PERMISSION && !a->caller))
            continue;
        if (rc == RC_NOT_LEADER)
            a->asked = 0;
        else
            finish_rpc(a, rc, value);
        break;
    }
}

static void give_up(struct member *m, enum rc rc)
{
    struct leader_rpc *a = CONTAINER_OF(m->leader_rpcs.next, struct leader_rpc, link);
    member_read_cancel(&a->confirmation);
    lessor_cancel(&a->renewal);
    finish_rpc(a, rc, 0);
}

void leader_rpc_time_out(struct member *m, uint64_t now)
{
    while (!list_empty(&m->leader_rpcs) &&
           CONTAINER_OF(m->leader_rpcs.next, struct leader_rpc, link)->due_ns <= now)
        give_up(m, RC_TIMEOUT);
    list_each (item, &m->leader_rpcs)
        send_copy_if_due(m, CONTAINER_OF(item, struct leader_rpc, link), now);
}

void leader_rpc_refuse_all(struct member *m)
{
    while (!list_empty(&m->leader_rpcs))
        give_up(m, RC_CLOSED);
}

/* ---- Requests from other members ---- */

/* A request from another member, such as a lease renewal. It is answered only after a quorum has
 * confirmed that this member is still the leader. Otherwise, a new leader that knows nothing of the
 * renewal could expire the lease. */
struct remote_rpc {
    struct member_read leading;
    struct leader_rpc ask;
    uint64_t from;
    uint64_t number;
    struct auth_caller caller;
    uint8_t user[]; /* the caller's name */
};

static uint64_t denial_number(int64_t error)
{
    uint64_t i = ARRAY_LEN(denials) - 1;
    while (i > 0 && denials[i] != error)
        i--;
    return i;
}

static void send_answer(struct member *m, const struct remote_rpc *f, enum rc rc, int64_t value)
{
    struct buf message = {0};
    buf_append_u8(&message, MEMBER_MESSAGE_ANSWER);
    buf_append_u64(&message, f->number);
    buf_append_u8(&message, (uint8_t)(rc == RC_OK           ? 0
                                      : rc == RC_NOT_FOUND  ? 1
                                      : rc == RC_PERMISSION ? 3
                                                            : 2));
    buf_append_u64(&message, rc == RC_PERMISSION ? denial_number(value) : (uint64_t)value);
    if (f->ask.caller && member_speaks_protocol_4(m, f->from))
        (void)send_urgent(m, f->from, buf_slice(&message));
    else if (!f->ask.caller)
        /* Answers other than lease renewals use the normal connection. A renewal gets no answer if
         * the peer has restarted with a release older than protocol 4. */
        consensus_send(m->consensus, f->from, buf_slice(&message));
    buf_fini(&message);
}

static void remote_done(struct leader_rpc *a, enum rc rc, int64_t value)
{
    struct remote_rpc *f = CONTAINER_OF(a, struct remote_rpc, ask);
    if (rc != RC_TIMEOUT && rc != RC_CLOSED)
        send_answer(a->member, f, rc, value);
    free(f);
}

static void remote_leads(struct member_read *r, enum rc rc)
{
    struct remote_rpc *f = CONTAINER_OF(r, struct remote_rpc, leading);
    if (rc == RC_OK)
        leader_rpc(r->member, f->ask.question, f->ask.id, &f->ask);
    else
        free(f);
}

static enum rc receive_answer(struct member *m, uint64_t from, struct rd *r)
{
    static const enum rc codes[] = {RC_OK, RC_NOT_FOUND, RC_AGAIN, RC_PERMISSION};
    uint64_t number = rd_u64(r);
    unsigned code = rd_u8(r);
    int64_t value = (int64_t)rd_u64(r);
    if (rd_done(r) != RC_OK || code >= ARRAY_LEN(codes))
        return RC_MALFORMED;
    if (codes[code] == RC_PERMISSION && (uint64_t)value >= ARRAY_LEN(denials))
        return RC_MALFORMED;
    member_leader_answer(m, from, number, codes[code],
                         codes[code] == RC_PERMISSION ? denials[value] : value);
    return RC_OK;
}

static enum rc receive_renewal(struct member *m, uint64_t from, struct slice body)
{
    struct renewal_request r;
    if (renewal_request_decode(body, &r) != RC_OK)
        return RC_MALFORMED;
    struct slice user = r.caller.who.user;
    struct remote_rpc *f = mem_zalloc(sizeof(*f) + user.n);
    *f = (struct remote_rpc){
        .ask = {.done = remote_done}, .from = from, .number = r.number, .caller = r.caller};
    if (user.n > 0)
        memcpy(f->user, user.p, user.n);
    f->caller.who.user = slice_of(f->user, user.n);
    leader_rpc_renew(m, r.id, &f->caller, &f->ask);
    return RC_OK;
}

enum rc leader_rpc_receive(struct member *m, uint64_t from, unsigned kind, struct slice body)
{
    struct rd r = {.in = body};
    if (kind == MEMBER_MESSAGE_ANSWER)
        return receive_answer(m, from, &r);
    if (kind == MEMBER_MESSAGE_RENEW)
        return receive_renewal(m, from, body);
    unsigned question = rd_u8(&r);
    uint64_t number = rd_u64(&r);
    int64_t id = (int64_t)rd_u64(&r);
    if (kind != MEMBER_MESSAGE_ASK || rd_done(&r) != RC_OK || question > MEMBER_LINKED_LEVEL)
        return RC_MALFORMED;
    struct remote_rpc *f = mem_zalloc(sizeof(*f));
    *f = (struct remote_rpc){.leading = {.done = remote_leads}, .from = from, .number = number};
    f->ask = (struct leader_rpc){
        .done = remote_done, .question = (enum leader_rpc_kind)question, .id = id};
    member_read(m, &f->leading);
    return RC_OK;
}
