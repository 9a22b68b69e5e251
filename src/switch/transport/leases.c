/* Lease renewals and TTL queries, which only the leader can answer. A query and its answer are
 * wrapped in field 1 of another message. etcd retries after every error except 404. */
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "db/state/lease_order.h"
#include "switch/transport/inner.h"
#include "wire/field.h"

#include <stdlib.h>

#define ASKING_MAX 64u /* connections to the leader */
#define RETRY_MS   50u
#define NOT_FOUND  "lease not found"

/* A keep-alive's messages have the first fields of a query's, so the latter serve for both. */
static void encode(enum leader_rpc_kind kind, const struct wire_message *type, const void *message,
                   struct buf *out)
{
    if (kind == MEMBER_TIME_LEFT) {
        buf_append_u8(out, TAG_BYTES(1));
        buf_append_varint(out, wire_encoded_len(type, message));
    }
    wire_encode(type, message, out);
}

/* Only the numbers in the result are valid. */
static bool decode(enum leader_rpc_kind kind, const struct wire_message *type, struct slice in,
                   void *out)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct rd r = {.in = in};
    if (kind == MEMBER_TIME_LEFT) {
        if (rd_u8(&r) != TAG_BYTES(1))
            return false;
        in = rd_bytes(&r, rd_varint(&r));
    }
    return !r.failed && wire_decode(type, in, &arena, out) == RC_OK;
}

/* ---- Asking the leader ---- */

struct ask {
    struct call call;
    struct list link; /* in peer.asks or failed_asks */
    enum leader_rpc_kind kind;
    int64_t lease;
    uint64_t leader, number;
    uint64_t due_ns; /* when the member stops waiting */
};

void leases_answer_failed(struct timer *ask_again)
{
    struct rafthttp *t = CONTAINER_OF(ask_again, struct rafthttp, ask_again);
    list_each (item, &t->failed_asks) {
        struct ask *a = CONTAINER_OF(item, struct ask, link);
        member_leader_answer(t->opt.member, a->leader, a->number, RC_NOT_LEADER, 0);
        free(a);
    }
    list_init(&t->failed_asks);
}

static void fail_later(struct rafthttp *t, struct ask *a)
{
    list_add_tail(&t->failed_asks, &a->link);
    if (!timer_active(&t->ask_again))
        start_timer_ms(t, &t->ask_again, RETRY_MS);
}

static void send_asks(struct peer *p)
{
    while (p->asking < ASKING_MAX && !list_empty(&p->asks)) {
        struct ask *a = CONTAINER_OF(list_pop(&p->asks), struct ask, link);
        const struct pb_lease_time_to_live_request request = {.id = a->lease};
        if (a->due_ns < env_now_ns(p->transport->env)) {
            fail_later(p->transport, a);
            continue;
        }
        p->asking++;
        encode(a->kind, &wire_lease_time_to_live_request, &request, &a->call.body);
        call_send(&a->call, p, "POST", a->kind == MEMBER_RENEW ? "/leases" : "/leases/internal");
    }
}

static enum rc read_answer(const struct ask *a, struct slice response, int64_t *value)
{
    struct pb_lease_time_to_live_response r;
    if (a->call.status == 404 && slice_is(response, NOT_FOUND "\n")) /* not an unknown route */
        return RC_NOT_FOUND;
    /* An older etcd that no longer leads reports the longest possible time. */
    if (a->call.status != 200 ||
        !decode(a->kind, &wire_lease_time_to_live_response, response, &r) || r.id != a->lease ||
        r.ttl >= INT64_MAX / NS_PER_S)
        return RC_NOT_LEADER;
    *value = (r.ttl > 0 ? r.ttl : 0) * (a->kind == MEMBER_RENEW ? 1 : NS_PER_S);
    return RC_OK;
}

static void on_answer(struct call *c, const char *failure, struct slice response)
{
    struct ask *a = CONTAINER_OF(c, struct ask, call);
    struct peer *p = c->peer;
    int64_t value = 0;
    enum rc rc = failure ? RC_NOT_LEADER : read_answer(a, response, &value);
    p->asking--;
    if (rc == RC_NOT_LEADER) {
        fail_later(p->transport, a);
        list_move_all(&p->transport->failed_asks, &p->asks);
        return;
    }
    member_leader_answer(p->transport->opt.member, a->leader, a->number, rc, value);
    free(a);
    send_asks(p);
}

void rafthttp_ask_leader(struct rafthttp *t, uint64_t leader, enum leader_rpc_kind kind,
                         int64_t lease, uint64_t number)
{
    struct peer *p = peer_find(t, leader);
    struct ask *a = mem_alloc(sizeof(*a));
    *a = (struct ask){.call.done = on_answer,
                      .kind = kind,
                      .lease = lease,
                      .leader = leader,
                      .number = number,
                      .due_ns = env_now_ns(t->env) + MEMBER_WAIT_MS_MAX * (uint64_t)NS_PER_MS};
    if (!p) {
        fail_later(t, a);
        return;
    }
    list_add_tail(&p->asks, &a->link);
    send_asks(p);
}

/* ---- Answering as the leader ---- */

struct question {
    struct request *request;
    enum leader_rpc_kind kind;
    struct pb_lease_time_to_live_request lease;
    struct member_read read; /* confirms the leadership, and waits for the lease's grant */
    struct leader_rpc rpc;
};

static void free_question(struct request *r)
{
    struct question *q = r->ctx;
    member_read_cancel(&q->read);
    leader_rpc_cancel(&q->rpc);
    free(q);
}

/* Refuse the request unless rc is RC_OK and this member can answer it. */
static bool may_continue(struct request *r, enum rc rc)
{
    const struct rafthttp *t = r->transport;
    if (rc == RC_OK && consensus_is_leader(member_consensus(t->opt.member)) && has_trusted_data(t))
        return true;
    request_refuse(r, 503, "not a primary lessor");
    return false;
}

static void on_known(struct leader_rpc *rpc, enum rc rc, int64_t value)
{
    struct question *q = CONTAINER_OF(rpc, struct question, rpc);
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf body = {0};
    struct pb_response_header header = {0}; /* etcd fills it in, and panics if it is absent */
    struct pb_lease_time_to_live_response out = {
        .header = &header, .id = q->lease.id, .ttl = value};
    const struct lease *l = leases_find(state_leases(q->request->transport->state), out.id);
    if (!may_continue(q->request, rc == RC_NOT_FOUND ? RC_OK : rc))
        return;
    if (rc == RC_NOT_FOUND || !l) {
        request_refuse(q->request, 404, NOT_FOUND);
        return;
    }
    if (q->kind == MEMBER_TIME_LEFT) {
        out.ttl = value / NS_PER_S;
        out.granted_ttl = l->ttl;
        out.keys = q->lease.keys ? lease_keys(l, &arena) : NULL;
        out.keys_n = q->lease.keys ? l->key_n : 0;
    }
    encode(q->kind, &wire_lease_time_to_live_response, &out, &body);
    request_answer(q->request, 200, TYPE_PROTOBUF, buf_slice(&body));
}

static void on_confirmed(struct member_read *read, enum rc rc)
{
    struct question *q = CONTAINER_OF(read, struct question, read);
    if (may_continue(q->request, rc))
        leader_rpc(q->request->transport->opt.member, q->kind, q->lease.id, &q->rpc);
}

static void serve(struct request *r, enum leader_rpc_kind kind)
{
    struct question *q = r->ctx = mem_alloc(sizeof(*q));
    *q = (struct question){
        .request = r, .kind = kind, .read.done = on_confirmed, .rpc.done = on_known};
    r->release = free_question;
    if (!decode(kind, &wire_lease_time_to_live_request, buf_slice(&r->body), &q->lease))
        request_refuse(r, 400, "error unmarshalling request");
    else if (may_continue(r, RC_OK))
        member_read(r->transport->opt.member, &q->read);
}

void leases_serve_renewal(struct request *r)
{
    serve(r, MEMBER_RENEW);
}

void leases_serve_time_left(struct request *r)
{
    serve(r, MEMBER_TIME_LEFT);
}
