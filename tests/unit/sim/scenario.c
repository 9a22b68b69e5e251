#include "unit/sim/scenario.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "unit/seeds.h"

#include <stdlib.h>

#define SEEDS            4u
#define DELAY_NS         100000u
#define CUT_NOTICED_MS   5500u
#define RENEWAL_RETRY_MS 500u
#define VALUE_BYTES      100u

/* ---- Requests ---- */

struct request {
    struct member_proposal proposal;
    struct member_read read;
    struct scenario *scenario;
    struct tally *tally;
    unsigned period;
    uint64_t begun_ns;
};

static struct request *begin_request(struct scenario *s, struct site *via, struct tally *tally)
{
    struct request *r = mem_alloc(sizeof(*r));
    *r = (struct request){
        .scenario = s, .tally = tally, .period = s->period, .begun_ns = s->c->now_ns};
    tally->sent++;
    via->busy = true;
    return r;
}

static void end_request(struct request *r, enum etcd_error error)
{
    struct tally *t = r->tally;
    uint64_t took_ns = r->scenario->c->now_ns - r->begun_ns;
    bool counts = r->period == r->scenario->period;
    free(r);
    if (!counts)
        return;
    if (error != ETCD_OK || took_ns > MS(MEMBER_WAIT_MS_MAX)) {
        t->failed++;
        t->error = error != ETCD_OK ? error : ETCD_TIMEOUT;
        return;
    }
    t->fastest_ns = t->succeeded > 0 ? min_u64(t->fastest_ns, took_ns) : took_ns;
    t->slowest_ns = max_u64(t->slowest_ns, took_ns);
    t->succeeded++;
    t->prompt += took_ns <= MS(PROMPT_MS);
}

static void on_written(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    (void)why;
    buf_fini(&reply->body);
    end_request(CONTAINER_OF(p, struct request, proposal), reply->error);
}

void scenario_write(struct scenario *s, struct site *via, const struct member_request *r)
{
    static const struct member_proposal_ops ops = {.done = on_written};
    struct request *request = begin_request(s, via, &s->clients[via->at].writes);
    request->proposal.ops = &ops;
    (void)member_propose(via->node.member, &request->proposal, r);
}

void scenario_put(struct scenario *s, struct site *via, size_t value_bytes)
{
    AUTO(mem_free_at) char *value = mem_zalloc(value_bytes);
    AUTO(buf_fini) struct buf body = {0};
    const struct pb_put_request put = {.key = SLICE_LIT("key"),
                                       .value = slice_of(value, value_bytes)};
    wire_encode(&wire_put_request, &put, &body);
    scenario_write(s, via,
                   &(struct member_request){
                       .field = RAFT_REQUEST_PUT, .body = buf_slice(&body), .new_bytes = body.n});
}

void scenario_delete(struct scenario *s, struct site *via)
{
    AUTO(buf_fini) struct buf body = {0};
    const struct pb_delete_range_request range = {.key = SLICE_LIT("key")};
    wire_encode(&wire_delete_range_request, &range, &body);
    scenario_write(s, via,
                   &(struct member_request){
                       .field = RAFT_REQUEST_DELETE_RANGE, .body = buf_slice(&body), .deletes = 1});
}

static void on_read(struct member_read *read, enum rc rc)
{
    end_request(CONTAINER_OF(read, struct request, read), rc == RC_OK ? ETCD_OK : ETCD_TIMEOUT);
}

static void get(struct scenario *s, struct site *via)
{
    struct request *r = begin_request(s, via, &s->clients[via->at].reads);
    r->read.done = on_read;
    member_read(via->node.member, &r->read);
}

/* ---- Leases ---- */

static int64_t lease_of(const struct site *site)
{
    return 1 + (int64_t)site->at;
}

static void on_renewed(void *arg, enum rc rc)
{
    struct scenario_client *k = arg;
    k->renewal_ns =
        k->site->c->now_ns + (rc == RC_OK ? (uint64_t)k->ttl * NS_PER_S / 3 : MS(RENEWAL_RETRY_MS));
}

void scenario_grant(struct scenario *s, struct site *via, int64_t id, int64_t ttl)
{
    AUTO(buf_fini) struct buf body = {0};
    wire_encode(&wire_lease_grant_request, &(struct pb_lease_grant_request){.id = id, .ttl = ttl},
                &body);
    scenario_write(
        s, via,
        &(struct member_request){.field = RAFT_REQUEST_LEASE_GRANT, .body = buf_slice(&body)});
}

void scenario_grant_leases(struct scenario *s, int64_t ttl)
{
    EACH_SITE (site, s) {
        scenario_grant(s, site, lease_of(site), ttl);
        s->clients[site->at].ttl = ttl;
        s->clients[site->at].renewal_ns = s->c->now_ns + MS(RENEWAL_RETRY_MS);
    }
    scenario_pass(s, 1000 + rng_below(&s->c->rng, (uint64_t)ttl * 1000 / 3));
    assert_int_equal(scenario_lost_leases(s), 0);
}

/* ---- Time ---- */

/* Send the requests that are due, and return the time of the next one. */
static uint64_t run_client(struct scenario *s, struct scenario_client *k)
{
    struct cluster *c = s->c;
    if (!k->site->up || site_is_still(k->site))
        return UINT64_MAX;
    if (s->pause_ms != 0 && k->due_ns <= c->now_ns) {
        scenario_put(s, k->site, VALUE_BYTES);
        get(s, k->site);
        k->due_ns = c->now_ns + MS(s->pause_ms) / 2 + rng_below(&c->rng, MS(s->pause_ms));
    }
    if (k->renewal_ns <= c->now_ns) {
        k->renewal_ns = UINT64_MAX;
        k->site->busy = true;
        renewals_begin(k->site, lease_of(k->site), (struct auth_who){0}, on_renewed, k);
    }
    return s->pause_ms != 0 ? min_u64(k->due_ns, k->renewal_ns) : k->renewal_ns;
}

void scenario_pass(struct scenario *s, uint64_t ms)
{
    uint64_t until = s->c->now_ns + MS(ms);
    while (!s->result.failed && s->c->now_ns < until) {
        uint64_t next = until;
        for (size_t i = 0; i < s->n; i++)
            next = min_u64(next, run_client(s, &s->clients[i]));
        cluster_end_turns(s->c);
        cluster_step(s->c, next);
    }
    assert_string_equal(s->result.text, "");
}

void scenario_forget(struct scenario *s)
{
    s->period++;
    for (size_t i = 0; i < s->n; i++)
        s->clients[i].writes = s->clients[i].reads = (struct tally){0};
}

static bool has_pending(const struct scenario *s)
{
    uint64_t failed = 0;
    for (size_t i = 0; i < s->n; i++)
        failed += s->clients[i].writes.failed + s->clients[i].reads.failed;
    return failed < scenario_failures(s);
}

void scenario_await(struct scenario *s)
{
    uint64_t pause_ms = s->pause_ms;
    s->pause_ms = 0;
    for (unsigned ms = 0; ms < MEMBER_WAIT_MS_MAX && has_pending(s); ms++)
        scenario_pass(s, 1);
    s->pause_ms = pause_ms;
}

void scenario_measure(struct scenario *s, uint64_t ms)
{
    scenario_forget(s);
    scenario_pass(s, ms);
    scenario_await(s);
}

/* ---- Beginning and end ---- */

void scenario_init(struct scenario *s, size_t n, uint64_t seed)
{
    const struct cluster_options opt = {.seed = seed, .verbose = getenv("MOAT_SIM_VERBOSE")};
    *s = (struct scenario){.n = n};
    s->c = cluster_new(&opt, &s->result);
    s->c->healing = s->c->usual_leases = true;
    s->c->calm_delay_ns = DELAY_NS;
    cluster_bootstrap(s->c, n);
    EACH_SITE (site, s)
        s->clients[site->at] = (struct scenario_client){.site = site, .renewal_ns = UINT64_MAX};
}

void scenario_start(struct scenario *s)
{
    scenario_pass(s, 1000);
    s->pause_ms = 200;
    scenario_measure(s, 4000 + rng_below(&s->c->rng, 1000));
    assert_int_equal(scenario_worst_percent(s), 100);
    scenario_forget(s);
    s->leader = scenario_leader(s);
    s->first_term = consensus_term(s->leader->node.consensus);
    for (size_t i = 1; i < s->n; i++)
        s->followers[i - 1] = &s->c->sites[(s->leader->at + i) % s->n];
    cluster_say(s->c, "the scenario begins");
}

void scenario_fini(struct scenario *s)
{
    cluster_free(s->c);
}

void scenario_run(size_t n, void (*test)(struct scenario *s))
{
    for (uint64_t seed = 1; seed <= seed_count(SEEDS); seed++) {
        struct scenario s;
        scenario_init(&s, n, seed);
        scenario_start(&s);
        test(&s);
        scenario_fini(&s);
    }
}

/* ---- Faults ---- */

void scenario_set_link(struct site *a, struct site *b, struct tcp_link link)
{
    net_set_link(a, b, link);
    net_set_link(b, a, link);
}

void scenario_set_links(struct scenario *s, struct site *of, struct tcp_link link)
{
    EACH_SITE (site, s)
        if (site != of)
            scenario_set_link(of, site, link);
}

void scenario_cut(struct site *a, struct site *b, bool cut)
{
    scenario_cut_one_way(a, b, cut);
    scenario_cut_one_way(b, a, cut);
}

void scenario_cut_one_way(struct site *from, struct site *to, bool cut)
{
    struct cluster *c = from->c;
    net_cut(c, from->at, to->at, cut);
    if (cut)
        c->pipes[from->at][to->at].due_ns = c->now_ns + MS(CUT_NOTICED_MS);
}

void scenario_slow_disk(struct site *site, unsigned queues, uint64_t sync_ms)
{
    site->schedule.slow = (struct schedule_delay){queues, MS(sync_ms), UINT64_MAX};
}

/* ---- Outcomes ---- */

struct site *scenario_leader(struct scenario *s)
{
    struct site *leader = NULL;
    EACH_SITE (site, s)
        if (site->up && consensus_is_leader(site->node.consensus) &&
            (!leader || site->term > leader->term))
            leader = site;
    assert_non_null(leader);
    return leader;
}

uint64_t scenario_new_terms(struct scenario *s)
{
    uint64_t term = 0;
    EACH_SITE (site, s)
        term = max_u64(term, site->term);
    return term - s->first_term;
}

uint64_t scenario_prompt_percent(const struct scenario *s, const struct site *site)
{
    const struct scenario_client *k = &s->clients[site->at];
    if (k->writes.sent == 0 || k->reads.sent == 0)
        return 0;
    return min_u64(100 * k->writes.prompt / k->writes.sent, 100 * k->reads.prompt / k->reads.sent);
}

uint64_t scenario_worst_percent(const struct scenario *s)
{
    uint64_t worst = 100;
    EACH_SITE (site, s)
        if (site->up)
            worst = min_u64(worst, scenario_prompt_percent(s, site));
    return worst;
}

uint64_t scenario_failures(const struct scenario *s)
{
    uint64_t n = 0;
    for (const struct scenario_client *k = s->clients; k < s->clients + s->n; k++)
        n += k->writes.sent - k->writes.succeeded + k->reads.sent - k->reads.succeeded;
    return n;
}

size_t scenario_lost_leases(const struct scenario *s)
{
    size_t lost = 0;
    EACH_SITE (site, s)
        lost += !model_lease_find(&s->c->checker.model, lease_of(site));
    return lost;
}
