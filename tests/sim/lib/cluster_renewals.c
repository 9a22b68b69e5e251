/* cluster_renewals - renews leases as server/v3/lease.c does, and checks each renewal's way.
 *
 * - A renewal leaves its member at once, and not behind entries, if the member and its leader are
 *   connected and have peer protocol 4. It thus waits for no local log, disk or snapshot.
 * - If a renewal reaches the leader before the lease's deadline, that leader does not expire the
 *   lease first. A renewal that is denied, refused or times out is exempt, because its client is
 *   not told that the lease is gone.
 *
 * An acknowledged renewal becomes a promise (promises.h). */
#include "core/base/rd.h"
#include "sim/lib/cluster_inner.h"
#include "wire/raft_request.h"

#include <inttypes.h>

/* ---- The checks ---- */

/* Only the last arrival of a renewal counts, because a refusal may have been lost before. */
static void note_arrival(struct site *leader, struct keeping *k)
{
    const struct lessor *lessor = state_lessor(leader->node.state);
    const struct lease *lease = leases_find(state_leases(leader->node.state), k->id);
    bool in_time = lessor->leading && consensus_is_leader(leader->node.consensus) && lease &&
                   lease->granted == k->granted && lessor_left_ns(lessor, lease) > 0;
    k->timely_term = in_time ? consensus_term(leader->node.consensus) : 0;
    k->reached = leader->links.id;
    k->expired_by = 0;
    leader->c->out->timely_renewals += in_time;
}

void renewals_received(struct site *s, struct site *from, struct slice message)
{
    struct rd r = {.in = message};
    unsigned kind = rd_u8(&r);
    if (kind != PEER_RENEW && (kind != PEER_ASK || rd_u8(&r) != MEMBER_RENEW))
        return;
    if (from->keeping.waiting && rd_u64(&r) == from->keeping.ask.number)
        note_arrival(s, &from->keeping);
}

/* The promises do not know of the entry yet, but the model does. */
static bool has_gone(const struct cluster *c, const struct keeping *k)
{
    return k->granted != 0 && promises_granted(&c->promises, k->id) == k->granted &&
           !model_lease_find(&c->checker.model, k->id);
}

void renewals_applied(struct cluster *c, const struct wal_entry *e)
{
    struct raft_request r;
    if (raft_request_parse(e->body, &r) != RC_OK || r.field != RAFT_REQUEST_LEASE_EXPIRE)
        return;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        struct keeping *k = &s->keeping;
        if (k->waiting && k->timely_term == e->term && k->expired_by == 0 && has_gone(c, k))
            k->expired_by = e->index;
    }
}

static bool has_direct_path(struct site *s, const struct site *leader)
{
    return leader && leader != s && levels_protocol(s) >= MEMBER_PROTOCOL_LEASES &&
           levels_protocol(leader) >= MEMBER_PROTOCOL_LEASES && s->c->pipes[leader->at][s->at].up;
}

/* ---- The client ---- */

static void finish(struct site *s, enum rc rc)
{
    struct cluster *c = s->c;
    struct keeping *k = &s->keeping;
    k->waiting = false;
    if (rc == RC_OK) {
        promises_hold(&c->promises, k->id, k->granted, k->begun_ns);
        c->out->renewals++;
    }
    if (rc == RC_NOT_FOUND && k->expired_by != 0 && k->ask.asked == k->reached)
        cluster_fail(c,
                     "entry %" PRIu64 " expires lease %" PRId64
                     ", whose renewal at member %zu has reached the leader in time",
                     k->expired_by, k->id, s->at);
    if (k->done)
        k->done(k->arg, rc);
}

static struct site *leader_of(struct site *s)
{
    return site_of(s->c, consensus_connected_leader(s->node.consensus));
}

static void on_answer(struct leader_rpc *ask, enum rc rc, int64_t value)
{
    struct site *s = CONTAINER_OF(ask, struct site, keeping.ask);
    if (rc == RC_PERMISSION && value == ETCD_NOT_CAPABLE) {
        s->c->out->older_renewals++;
        member_read(s->node.member, &s->keeping.read);
    } else {
        finish(s, rc);
    }
}

static void on_read(struct member_read *read, enum rc rc)
{
    struct site *s = CONTAINER_OF(read, struct site, keeping.read);
    if (rc == RC_OK)
        leader_rpc(s->node.member, MEMBER_RENEW, s->keeping.id, &s->keeping.ask);
    else
        finish(s, rc);
}

void renewals_begin(struct site *s, int64_t id, struct auth_who who,
                    void (*done)(void *arg, enum rc rc), void *arg)
{
    struct cluster *c = s->c;
    struct keeping *k = &s->keeping;
    struct site *leader = leader_of(s);
    *k = (struct keeping){.read.done = on_read,
                          .ask.done = on_answer,
                          .caller.who = who,
                          .done = done,
                          .arg = arg,
                          .waiting = true,
                          .id = id,
                          .granted = promises_granted(&c->promises, id),
                          .begun_ns = c->now_ns};
    if (leader == s)
        note_arrival(s, k);
    bool direct = has_direct_path(s, leader);
    uint64_t sent_before = c->out->sent_back;
    leader_rpc_renew(s->node.member, id, &k->caller, &k->ask);
    c->out->direct_renewals += direct;
    if (direct && c->out->sent_back == sent_before)
        cluster_fail(c, "member %zu delays a renewal, although it reaches the leader", s->at);
}
