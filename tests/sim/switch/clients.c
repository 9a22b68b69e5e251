/* Clients that write and read on random hosts, and check that the results are linearizable. */
#include "sim/lib/client.h"
#include "sim/switch/sim.h"

#include <inttypes.h>

#define PAUSE_NS (500 * MS) /* the longest gap between writes in a takeover without faults */

static void on_written(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct write *w = CONTAINER_OF(p, struct write, proposal);
    struct host *h = w->host;
    struct sim *s = h->sim;
    bool faultless = s->opt.voters != 0 && s->out->crashes == 0;
    (void)why;
    buf_fini(&reply->body);
    w->host = NULL;
    if (reply->error != ETCD_OK || host_is_suspended(h))
        return;
    if (w->entry <= w->after)
        host_fail(h, "acknowledges a write that was not applied after it began");
    if (faultless && s->acknowledged_ns != 0 && s->now_ns - s->acknowledged_ns > PAUSE_NS)
        host_fail(h, "ends a pause of %" PRIu64 " ms", (s->now_ns - s->acknowledged_ns) / MS);
    checker_acknowledge(&s->checker, w->entry, w->revision);
    s->acknowledged_ns = s->now_ns;
    s->out->writes++;
    h->has_written = true;
}

static const struct member_proposal_ops write_ops = {.done = on_written};

void clients_note_applied(struct member_proposal *p, uint64_t index)
{
    if (!p || p->ops != &write_ops)
        return;
    struct write *w = CONTAINER_OF(p, struct write, proposal);
    w->entry = index;
    w->revision = kv_revision(state_kv(w->host->node.state));
}

void clients_propose(struct host *h, uint32_t field, struct slice body)
{
    for (struct write *w = h->writes; w < h->writes + HOST_WRITES; w++) {
        if (w->host)
            continue;
        *w = (struct write){{.ops = &write_ops}, h, h->sim->checker.acknowledged};
        (void)member_propose(h->node.member, &w->proposal,
                             &(struct member_request){.field = field, .body = body});
        return;
    }
}

static void on_readable(struct member_read *read, enum rc rc)
{
    struct read *r = CONTAINER_OF(read, struct read, read);
    struct host *h = r->host;
    r->host = NULL;
    if (rc != RC_OK || h->node.stopped)
        return;
    uint64_t applied = state_applied(h->node.state);
    if (host_is_suspended(h))
        host_fail(h, "serves a read while it is suspended");
    if (applied < r->after)
        host_fail(h, "reads at entry %" PRIu64 " after %" PRIu64 " was seen", applied, r->after);
    checker_acknowledge(&h->sim->checker, applied, kv_revision(state_kv(h->node.state)));
    h->sim->out->reads++;
    h->has_read = true;
}

static void read_once(struct host *h)
{
    struct read *r = &h->reads[rng_below(&h->sim->rng, HOST_READS)];
    if (r->host)
        return;
    *r = (struct read){{.done = on_readable}, h, h->sim->checker.acknowledged};
    member_read(h->node.member, &r->read);
}

static void write_once(struct host *h)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf body = {0};
    const struct kv *kv = state_kv(h->node.state);
    uint32_t field = client_write(&h->sim->rng, ++h->sim->next_value, kv_revision(kv),
                                  kv_compacted(kv), &arena, &body);
    clients_propose(h, field, buf_slice(&body));
}

void clients_on_timer(struct timer *t)
{
    struct sim *s = CONTAINER_OF(t, struct sim, client);
    struct host *h = sim_pick(s);
    timer_start(&s->timers, t, sim_within(s, sim_chance(s, 60) ? 3 * MS : 80 * MS));
    if (h->differs || !host_wake_serving(h) || host_is_suspended(h))
        return;
    if (sim_chance(s, 50))
        write_once(h);
    else
        read_once(h);
}
