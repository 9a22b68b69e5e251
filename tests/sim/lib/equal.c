#include "sim/lib/equal.h"

#include "core/base/compare.h"
#include "db/member/monitor.h"
#include "db/member/placement.h"
#include "sim/lib/cluster_inner.h"
#include "wire/raft_request.h"

#include <inttypes.h>

#define RUN_NS          (((uint64_t)PLACEMENT_PREFERENCE_MS + 5000) * NS_PER_MS)
#define DELAY_NS        100000u
#define SLOWEST_BYTES   30000u /* per second */
#define PUT_PAUSE_MS    400u   /* on average */
#define PUTS_AHEAD_MAX  2u     /* of the answers, so that no queue causes an election */
#define VALUE_BYTES_MAX 32000u

struct equal {
    struct cluster *c;
    size_t value_bytes; /* 0 means no load */
    uint64_t put_ns;
    struct flight puts[PUTS_AHEAD_MAX];
};

static void on_written(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    (void)why;
    buf_fini(&reply->body);
    CONTAINER_OF(p, struct flight, proposal)->busy = false;
}

static void put(struct equal *e, struct flight *f)
{
    static const struct member_proposal_ops ops = {.done = on_written};
    static const uint8_t value[VALUE_BYTES_MAX];
    struct cluster *c = e->c;
    struct site *s = cluster_pick(c, true);
    if (!s || f->busy)
        return;
    const struct pb_put_request r = {.key = SLICE_LIT("key"),
                                     .value = slice_of(value, e->value_bytes)};
    buf_clear(&c->scratch);
    wire_encode(&wire_put_request, &r, &c->scratch);
    *f = (struct flight){.proposal.ops = &ops, .busy = true};
    s->busy = true;
    (void)member_propose(
        s->node.member, &f->proposal,
        &(struct member_request){.field = RAFT_REQUEST_PUT, .body = buf_slice(&c->scratch)});
    cluster_end_turns(c);
}

static void draw(struct equal *e)
{
    struct cluster *c = e->c;
    const struct odds *o = &c->odds;
    struct tcp_link link = {0};
    struct schedule_delay disk = {.until_ns = UINT64_MAX};
    if (rng_chance(&c->rng, o->equal_slow_link_ppm))
        link.bytes_per_s = SLOWEST_BYTES + rng_below(&c->rng, o->equal_link_rate_bytes);
    if (rng_chance(&c->rng, o->equal_distant_ppm))
        link.delay_ns = odds_within_ms(&c->rng, o->equal_delay_ms);
    if (rng_chance(&c->rng, o->equal_slow_disk_ppm)) {
        disk.queues = degrade_pick_queues(c);
        disk.ns = odds_within_ms(&c->rng, o->equal_sync_ms);
    }
    uint64_t most = link.bytes_per_s ? link.bytes_per_s * PUT_PAUSE_MS / 1000 : SLOWEST_BYTES / 4;
    if (rng_chance(&c->rng, o->equal_load_ppm))
        e->value_bytes = rng_between(&c->rng, 1, min_u64(most, VALUE_BYTES_MAX));
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        s->schedule.slow = disk;
        for (struct site *to = site_after(c, NULL); to; to = site_after(c, to))
            net_set_link(s, to, link);
    }
    cluster_say(c,
                "all links have %" PRIu64 " bytes/s and a delay of %" PRIu64
                " ms, all syncs take %" PRIu64 " ms, and values have %zu bytes",
                link.bytes_per_s, link.delay_ns / NS_PER_MS, disk.ns / NS_PER_MS, e->value_bytes);
}

/* The reason can be read only after the transfer. */
static void report_transfer(struct cluster *c)
{
    const struct site *to = site_of(c, c->deadlines.transferee);
    uint64_t until_ns = c->now_ns + 2 * (uint64_t)NS_PER_S;
    while (c->now_ns < until_ns && member_last_move(to->node.member).reason == MOVE_NONE)
        cluster_step(c, until_ns);
    cluster_fail(c, "all members are equal, but the leader begins a transfer (%s)",
                 move_reason_name(member_last_move(to->node.member).reason));
}

static void pass(struct equal *e, uint64_t until_ns)
{
    struct cluster *c = e->c;
    for (size_t n = 0; !c->out->failed && c->now_ns < until_ns;) {
        if (e->value_bytes > 0 && e->put_ns <= c->now_ns) {
            put(e, &e->puts[n++ % PUTS_AHEAD_MAX]);
            e->put_ns = c->now_ns + 1 + odds_within_ms(&c->rng, 2 * PUT_PAUSE_MS);
        }
        cluster_step(c, e->value_bytes > 0 ? min_u64(e->put_ns, until_ns) : until_ns);
        if (c->deadlines.transferee != 0)
            report_transfer(c);
    }
}

void equal_run(const struct cluster_options *opt, struct cluster_result *out)
{
    struct cluster_result own;
    const struct cluster_options calm = {
        .seed = opt->seed, .verbose = opt->verbose, .odds = opt->odds};
    struct cluster *c = cluster_new(&calm, &own);
    struct equal e = {.c = c};
    c->healing = true;
    c->calm_delay_ns = DELAY_NS;
    rng_seed(&c->rng, opt->seed ^ 0xe9a1);
    cluster_say(c, "a new cluster of equal members begins");
    cluster_bootstrap(c, rng_chance(&c->rng, c->odds.equal_five_ppm) ? 5 : 3);
    bool mixed = rng_chance(&c->rng, c->odds.equal_mixed_ppm);
    for (struct site *s = site_after(c, NULL); s && mixed; s = site_after(c, s))
        s->lacks_handover = rng_below(&c->rng, 2);
    while (!own.failed && c->deadlines.term == 0 && c->now_ns < RUN_NS)
        cluster_step(c, RUN_NS);
    draw(&e);
    pass(&e, c->now_ns + RUN_NS);
    cluster_free(c);
    out->trace ^= own.trace;
    out->equal_idle += own.elections == 1 && e.value_bytes == 0;
    out->equal_loaded += own.elections == 1 && e.value_bytes > 0;
    out->failed = own.failed;
    memcpy(out->text, own.text, sizeof(out->text));
}
