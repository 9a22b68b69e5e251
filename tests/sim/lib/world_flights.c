#include "sim/lib/world_inner.h"

/* By then every client must have an answer, even after a pause. */
#define TOLD_NS ((MEMBER_WAIT_MS_MAX + 8000ull) * NS_PER_MS)

static void done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct flight *f = CONTAINER_OF(p, struct flight, proposal);
    struct world *w = f->w;
    bool refused = why != MEMBER_WHY_ERROR || reply->error == ETCD_STOPPED ||
                   reply->error == ETCD_LEADER_CHANGED;
    buf_fini(&reply->body);
    if (!f->busy)
        world_fail(w, "a client is answered twice");
    f->busy = false;
    if (f->entry == 0 && reply->error == ETCD_OK)
        world_fail(w, "a write is acknowledged that was not applied");
    if (f->entry == 0 || (refused && f->sweep != 0)) /* it stops while a compaction is swept */
        return;
    if (refused && f->held)
        return;
    if (refused)
        world_fail(w, "entry %llu is refused after it was applied", (unsigned long long)f->entry);
    if (f->sweep != 0 && !state_swept(w->node.state, f->sweep))
        world_fail(w, "a compaction is acknowledged before its sweep");
    checker_acknowledge(&w->checker, f->entry, f->revision);
    w->out->acknowledged++;
}

static void late(struct member_proposal *p, enum member_why why)
{
    struct flight *f = CONTAINER_OF(p, struct flight, proposal);
    (void)why;
    if (f->w->now_ns < f->begun_ns + (uint64_t)MEMBER_WAIT_MS_MAX * NS_PER_MS)
        world_fail(f->w, "a client is given up too early");
    f->late = true;
}

static const struct member_proposal_ops ops = {.done = done, .late = late};

bool world_is_flight(const struct member_proposal *p)
{
    return p && p->ops == &ops;
}

static struct flight *free_flight(struct world *w)
{
    for (size_t i = 0; i < FLIGHT_MAX; i++)
        if (!w->flights[i].busy)
            return &w->flights[i];
    return NULL;
}

void world_propose(struct world *w, const struct member_request *r)
{
    struct flight *f = free_flight(w);
    if (!f)
        return;
    *f = (struct flight){.proposal.ops = &ops,
                         .w = w,
                         .busy = true,
                         .begun_ns = w->now_ns,
                         .after = w->checker.acknowledged};
    (void)member_propose(w->node.member, &f->proposal, r);
}

void world_landed(struct member_proposal *p, uint64_t entry, struct state *s,
                  const struct state_reply *reply)
{
    struct flight *f = CONTAINER_OF(p, struct flight, proposal);
    if (entry <= f->after)
        world_fail(f->w, "entry %llu goes before one that was acknowledged when it began",
                   (unsigned long long)entry);
    f->entry = entry;
    f->revision = kv_revision(state_kv(s));
    f->sweep = reply->sweep;
    f->held = reply->v2.index != 0 && !state_v2_is_declared(s);
}

void world_flights_check(struct world *w)
{
    if (w->reading.waiting && !w->node.stopped && w->now_ns > w->reading.begun_ns + TOLD_NS)
        world_fail(w, "a reader has waited for long, and was told nothing");
    for (size_t i = 0; i < FLIGHT_MAX; i++) {
        const struct flight *f = &w->flights[i];
        if (!f->busy)
            continue;
        if (!w->node.member)
            world_fail(w, "a client waits for a node that has stopped");
        else if (!f->late && !f->held && f->sweep == 0 /* which may wait for a reader */ &&
                 !w->node.stopped && w->now_ns > f->begun_ns + TOLD_NS)
            world_fail(w, "a client has waited for %llu ms, and was told nothing",
                       (unsigned long long)((w->now_ns - f->begun_ns) / NS_PER_MS));
    }
}
