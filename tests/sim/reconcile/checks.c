/* Checks the invariants of sim.h against what has really happened, which no server can see. */
#include "core/base/must.h"
#include "sim/reconcile/sim.h"

#include <inttypes.h>

/* A report may be slow to arrive, and is then kept until the next request times out. */
#define REPORT_AGE_NS_MAX ((uint64_t)NS_PER_MS * 3 * CONTACTS_TIMEOUT_MS)

bool sim_is_over(const struct sim *sim)
{
    return sim->out->failure.rc != RC_OK || sim->cluster->out->failed ||
           sim->out->events[EVENT_UNDECIDABLE] > 0;
}

static bool has_role(const struct cluster *c, uint64_t id, enum roster_role role)
{
    const struct roster_row *row = roster_lookup(&c->checker.roster, id);
    return row ? row->role == role : c->checker.roster.n == 0 && role == ROSTER_VOTER;
}

static bool has_data(const struct pod *p)
{
    return p->site && !pod_is_foreign(p) && !p->site->lost;
}

bool pod_is_voter(const struct pod *p)
{
    return has_data(p) && has_role(p->site->c, p->site->links.id, ROSTER_VOTER);
}

/* ---- One cluster ---- */

/* A server cannot know of data outside its list, or data that is newer than its reports. A second
 * cluster then looks like an installation or a restore, and the run ends without a verdict. */
static void check_second_cluster(const struct pod *p, const char *what, uint64_t asked_ns)
{
    struct sim *sim = p->sim;
    EACH_POD (o, sim) {
        if (!o->site)
            continue;
        uint64_t known_ns = o->volume_ns + (pod_is_foreign(o) ? REPORT_AGE_NS_MAX : 0);
        if (o != p && pod_is_in(o, p->loaded) && known_ns < asked_ns)
            SIM_FAIL(sim, "%s %s, although %s is listed and has data", p->name, what, o->name);
        sim->out->events[EVENT_UNDECIDABLE] = 1;
    }
}

static void check_creation(const struct pod *p)
{
    struct sim *sim = p->sim;
    if (sim_now(sim) >= sim->deadline_ns || (!sim->state_new && sim_now(sim) > sim->permitted_ns))
        SIM_FAIL(sim, "%s creates a cluster without permission", p->name);
    EACH_POD (o, sim)
        if (o != p && pod_is_in(o, p->loaded) && (o < p || o->held_ns[p->loaded] == 0))
            SIM_FAIL(sim, "%s creates a cluster without the consent of %s", p->name, o->name);
    check_second_cluster(p, "creates a cluster", sim_now(sim));
}

/* ---- Changes ---- */

static void check_new_id(const struct pod *p)
{
    struct sim *sim = p->sim;
    for (size_t i = 0; i < sim->used_n; i++)
        if (sim->used_ids[i] == p->target)
            SIM_FAIL(sim, "%s uses the ID %" PRIx64 " again", p->name, p->target);
    must(sim->used_n < ARRAY_LEN(sim->used_ids));
    sim->used_ids[sim->used_n++] = p->target;
}

static void check_removal(const struct pod *leader)
{
    struct sim *sim = leader->sim;
    const struct site *s = site_of(sim->cluster, leader->target);
    if (!s || s->lost || !pod_is_in(&sim->pods[s->at], leader->loaded))
        return;
    if (consensus_is_voter(leader->site->node.consensus, leader->target))
        SIM_FAIL(sim, "%s removes the listed voter %s, which has its data", leader->name, s->name);
    sim->out->events[EVENT_SILENT_LEARNER]++;
}

static void check_quorums(const struct pod *leader)
{
    struct sim *sim = leader->sim;
    const struct consensus *q = leader->site->node.consensus;
    bool shrinks = leader->action == RECONCILE_REMOVE && consensus_is_voter(q, leader->target);
    size_t voters = consensus_quorum(q).voters;
    size_t agreeing = 0;
    size_t remaining = 0;
    EACH_POD (p, sim) {
        if (!p->site || leader->told_of_loss[p->at] || !consensus_is_voter(q, p->site->links.id))
            continue;
        uint64_t held_ns = p == leader ? sim_now(sim) : p->held_ns[leader->loaded];
        agreeing += held_ns != 0 && sim_now(sim) - held_ns < REPORT_AGE_NS_MAX;
        remaining += p->site->links.id != leader->target;
    }
    if (agreeing <= voters / 2)
        SIM_FAIL(sim, "%s acts on a list that no quorum has", leader->name);
    if (shrinks && remaining <= (voters - 1) / 2)
        SIM_FAIL(sim, "%s removes a voter that the quorum needs", leader->name);
}

bool check_step(struct pod *p)
{
    struct sim *sim = p->sim;
    const struct reconciler *r = &p->reconciler;
    bool as_leader = p->action != RECONCILE_WAIT && p->action < RECONCILE_NEW_ID;
    if (p->action == RECONCILE_WAIT && !r->admitted && !*r->reason.text)
        SIM_FAIL(sim, "%s waits without a reason", p->name);
    if (pod_is_foreign(p) && (as_leader || pod_serves(p)))
        check_second_cluster(p, "runs another cluster", p->volume_ns);
    else if (as_leader)
        check_quorums(p);
    if (p->action == RECONCILE_CREATE)
        check_creation(p);
    if (p->action == RECONCILE_CREATE || p->action == RECONCILE_JOIN)
        check_new_id(p);
    if (p->action == RECONCILE_REMOVE)
        check_removal(p);
    if (p->action == RECONCILE_RETIRE && !has_role(p->site->c, p->site->links.id, ROSTER_REMOVED))
        SIM_FAIL(sim, "%s sets its data aside, but was not removed", p->name);
    return !sim_is_over(sim);
}

void check_change(struct cluster *c, uint32_t field, const struct pb_member *m)
{
    struct sim *sim = CONTAINER_OF(c->manager, struct sim, manager);
    if (field == RAFT_REQUEST_MEMBER_ADD && !m->is_learner)
        SIM_FAIL(sim, "member %" PRIx64 " is added as a voter", m->id);
    if (c->voter_n != sim->voters || roster_count(&c->checker.roster, ROSTER_LEARNER) > 1)
        SIM_FAIL(sim, "member %" PRIx64 " is changed before the last change is complete", m->id);
    sim->voters = roster_count(&c->checker.roster, ROSTER_VOTER);
}

/* ---- After the faults ---- */

/* A configuration takes effect before it is committed, so the newer ones need a quorum, too. A
 * member without a database does not count, because a peer's may be too old to repair it. */
bool sim_has_quorum(struct sim *sim)
{
    bool found = false;
    EACH_POD (p, sim) {
        const struct consensus *q = has_data(p) ? p->site->node.consensus : NULL;
        size_t n = 0;
        if (!q || consensus_configuration_index(q) < sim->cluster->configured)
            continue;
        EACH_POD (o, sim)
            n += has_data(o) && !o->stopped && !o->site->damage.missing &&
                 consensus_is_voter(q, o->site->links.id);
        if (n < consensus_quorum(q).needed)
            return false;
        found = true;
    }
    return found;
}

bool sim_has_converged(struct sim *sim)
{
    size_t listed = 0;
    EACH_POD (p, sim) {
        if (!pod_is_in(p, sim->list))
            continue;
        if (!pod_is_voter(p) || !pod_serves(p) || p->loaded != sim->list ||
            !p->reconciler.settled || *p->reconciler.reason.text || p->site->written == 0 ||
            p->site->reading.answered == 0)
            return false;
        listed++;
    }
    return sim->voters == listed && admin_is_done(sim->cluster) &&
           roster_count(&sim->cluster->checker.roster, ROSTER_LEARNER) == 0 &&
           !admin_disagreement(sim->cluster);
}

void check_waiting(struct sim *sim)
{
    EACH_POD (p, sim) {
        const char *reason = p->reconciler.reason.text;
        if (!pod_is_in(p, sim->list) || !pod_responds(p))
            continue;
        if (!strstr(reason, "restore a backup"))
            SIM_FAIL(sim, "the quorum is lost, but %s reports \"%s\"", p->name, reason);
    }
    sim->out->events[EVENT_DEADLINE] += sim->state_new && sim->cluster->existing == 0;
}

void check_foreign(const struct pod *p)
{
    if (!strstr(p->reconciler.reason.text, "cluster ID mismatch") ||
        member_service(p->site->node.member) != MEMBER_SERVES_NOTHING)
        SIM_FAIL(p->sim, "%s does not refuse the volume of another cluster", p->name);
}
