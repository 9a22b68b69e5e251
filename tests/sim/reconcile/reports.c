/* Carries requests for reports and their responses, across the cluster's partitions. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/member/conflict.h"
#include "sim/reconcile/sim.h"

#include <stdlib.h>

struct request {
    struct timer timer;
    struct server_contact *contact;
    struct pod *from;
    struct pod *to; /* NULL if the seed leads to no server */
    struct server_query query;
    bool namesake;       /* an empty server of another installation has got the address */
    bool knows_loss;     /* the responding member knows that it has lost data */
    struct buf response; /* empty if the connection was refused */
};

static void transmit(struct request *x, void (*arrive)(struct timer *t))
{
    struct sim *sim = x->from->sim;
    const struct cluster *c = sim->cluster;
    bool cut =
        x->to && (c->pipes[x->from->at][x->to->at].cut || c->pipes[x->to->at][x->from->at].cut);
    bool late = sim_faults(sim, 2);
    if (cut || (late && sim_faults(sim, 15))) {
        sim->out->events[EVENT_LOST_REPORT]++;
        return;
    }
    sim->out->events[EVENT_LATE_REPORT] += late;
    x->timer.fire = arrive;
    sim_after(sim, &x->timer, rng_below(&sim->rng, late ? CONTACTS_TIMEOUT_MS : 3));
}

static void on_response(struct timer *t)
{
    struct request *x = CONTAINER_OF(t, struct request, timer);
    if (x->to && strcmp(x->to->url, x->contact->url) == 0)
        x->from->told_of_loss[x->to->at] = x->knows_loss;
    if (x->response.n > 0)
        contacts_answer(x->contact, RC_OK, buf_slice(&x->response));
    else
        contacts_answer(x->contact, RC_CLOSED, SLICE_LIT("connection refused"));
}

static void on_request(struct timer *t)
{
    struct request *x = CONTAINER_OF(t, struct request, timer);
    struct pod *p = x->to;
    if (x->namesake) {
        const struct server_report report = {p->name, SERVER_EMPTY, .digest = 1, .member = 1,
                                             .reason = ""};
        server_report_write(&report, &x->response);
    } else if (p && pod_responds(p)) {
        reconciler_report(&p->reconciler, x->query, &x->response);
        x->knows_loss = p->reconciler.member && member_has_lost_data(p->reconciler.member);
        if (p->loaded < LISTS)
            p->held_ns[p->loaded] = sim_now(p->sim);
    }
    transmit(x, on_response);
}

void *reports_ask(struct server_contact *c)
{
    struct pod *from = CONTAINER_OF(c->all, struct pod, reconciler.contacts);
    struct sim *sim = from->sim;
    struct request *x = mem_alloc(sizeof(*x));
    *x = (struct request){.contact = c, .from = from, .query = from->reconciler.query};
    EACH_POD (p, sim)
        if (c->seed ? pod_serves(p) && consensus_leader(p->site->node.consensus) != 0
                    : strcmp(p->url, c->url) == 0)
            x->to = p;
    must(x->to || c->seed);
    if (!c->seed && sim_faults(sim, 3)) {
        struct pod *other = &sim->pods[rng_below(&sim->rng, PODS)];
        x->namesake = other == x->to;
        x->to = other;
        sim->out->events[EVENT_MISDIRECTED_REPORT]++;
    }
    transmit(x, on_request);
    return x;
}

void reports_release(void *request)
{
    struct request *x = request;
    timer_stop(&x->from->sim->timers, &x->timer);
    buf_fini(&x->response);
    free(x);
}
