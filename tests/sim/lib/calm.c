#include "sim/lib/calm.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "sim/lib/cluster_inner.h"

#include <stdlib.h>

#define PUTS          1000u /* of each kind */
#define PUTS_A_SECOND 200u
#define PUTS_A_GET    4u
#define VALUE_BYTES   256u

struct request {
    struct member_proposal proposal;
    struct member_read read;
    struct calm *calm;
    uint64_t begun_ns;
    uint64_t took_ns;
};

struct calm {
    struct cluster *c;
    struct site *leader;
    struct site *follower;
    struct request requests[CALM_KINDS][PUTS];
    size_t request_n[CALM_KINDS];
    size_t unanswered;
};

/* ---- Requests ---- */

static struct request *begin_request(struct calm *k, struct site *s, enum calm_kind kind)
{
    struct request *r = &k->requests[kind][k->request_n[kind]++];
    *r = (struct request){.calm = k, .begun_ns = k->c->now_ns};
    k->unanswered++;
    s->busy = true;
    return r;
}

static void end_request(struct request *r, bool ok)
{
    r->took_ns = r->calm->c->now_ns - r->begun_ns;
    r->calm->unanswered--;
    if (!ok)
        cluster_fail(r->calm->c, "a request is refused");
}

static void put_done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    (void)why;
    buf_fini(&reply->body);
    end_request(CONTAINER_OF(p, struct request, proposal), reply->error == ETCD_OK);
}

static void put(struct calm *k, struct site *s, size_t value_bytes)
{
    static const struct member_proposal_ops ops = {.done = put_done};
    static const uint8_t value[8u << 10];
    must(value_bytes <= sizeof(value));
    const struct pb_put_request put = {.key = SLICE_LIT("key"),
                                       .value = slice_of(value, value_bytes)};
    struct request *r = begin_request(k, s, s == k->leader ? CALM_LEADER_PUT : CALM_FOLLOWER_PUT);
    AUTO(buf_fini) struct buf body = {0};
    wire_encode(&wire_put_request, &put, &body);
    r->proposal.ops = &ops;
    (void)member_propose(s->node.member, &r->proposal,
                         &(struct member_request){.field = RAFT_REQUEST_PUT,
                                                  .body = buf_slice(&body),
                                                  .new_bytes = body.n});
}

static void get_done(struct member_read *read, enum rc rc)
{
    end_request(CONTAINER_OF(read, struct request, read), rc == RC_OK);
}

static void get(struct calm *k, struct site *s)
{
    struct request *r = begin_request(k, s, s == k->leader ? CALM_LEADER_GET : CALM_FOLLOWER_GET);
    r->read.done = get_done;
    member_read(s->node.member, &r->read);
}

/* ---- Time ---- */

static void pass(struct cluster *c, uint64_t ns)
{
    uint64_t until = c->now_ns + ns;
    cluster_end_turns(c);
    while (!c->out->failed && c->now_ns < until)
        cluster_step(c, until);
    if (c->out->crashes > 0)
        cluster_fail(c, "a member has stopped");
}

static void await_answers(struct calm *k)
{
    for (unsigned ms = 0; ms < MEMBER_WAIT_MS_MAX && k->unanswered > 0; ms++)
        pass(k->c, NS_PER_MS);
    if (k->unanswered > 0)
        cluster_fail(k->c, "a request is not answered");
}

static void load(struct calm *k, struct site *s, bool gets)
{
    for (unsigned i = 0; i < PUTS && !k->c->out->failed; i++) {
        put(k, s, VALUE_BYTES);
        if (gets && i % PUTS_A_GET == 0) {
            get(k, k->leader);
            get(k, k->follower);
        }
        pass(k->c, rng_below(&k->c->rng, 2 * NS_PER_S / PUTS_A_SECOND));
    }
    await_answers(k);
}

/* ---- A run ---- */

static struct calm *begin(const struct calm_options *opt, struct calm_result *out)
{
    struct calm *k = mem_zalloc(sizeof(*k));
    *out = (struct calm_result){0};
    struct cluster *c = k->c = cluster_new(&(struct cluster_options){.seed = 1}, &out->run);
    c->healing = true;
    c->calm_delay_ns = (opt->round_trip_ns + 1) / 2;
    cluster_bootstrap(c, opt->members);
    for (unsigned i = 0; i < CLUSTER_HEAL_S && !k->leader; i++) {
        pass(c, NS_PER_S);
        for (size_t at = 0; at < opt->members; at++)
            if (c->sites[at].up && consensus_is_caught_up_leader(c->sites[at].node.consensus)) {
                k->leader = &c->sites[at];
                k->follower = &c->sites[(at + 1) % opt->members];
            }
    }
    if (!k->leader)
        cluster_fail(c, "nobody leads");
    return k;
}

static int by_time(const void *a, const void *b)
{
    const struct request *x = a;
    const struct request *y = b;
    return (x->took_ns > y->took_ns) - (x->took_ns < y->took_ns);
}

static void end(struct calm *k, struct calm_result *out)
{
    cluster_free(k->c);
    for (size_t kind = 0; kind < CALM_KINDS; kind++) {
        struct request *v = k->requests[kind];
        size_t n = k->request_n[kind];
        qsort(v, n, sizeof(*v), by_time);
        out->took[kind] = (struct calm_latency){v[n / 2].took_ns, v[n * 99 / 100].took_ns};
    }
    free(k);
}

void calm_run(const struct calm_options *opt, struct calm_result *out)
{
    struct calm *k = begin(opt, out);
    out->run.messages = out->run.bytes = 0;
    load(k, k->leader, false);
    out->messages = (double)out->run.messages / PUTS;
    out->bytes = (double)out->run.bytes / PUTS;
    load(k, k->follower, true);
    end(k, out);
}

void calm_burst(const struct calm_options *opt, size_t value_bytes, struct calm_result *out)
{
    struct calm *k = begin(opt, out);
    for (unsigned i = 0; i < PUTS && !out->run.failed; i++)
        put(k, k->leader, value_bytes);
    await_answers(k);
    end(k, out);
}
