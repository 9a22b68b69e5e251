#include "server/peer/removal.h"

#include "core/base/mem.h"
#include "server/peer/identity.h"
#include "server/peer/inner.h"

#include <inttypes.h>

static bool is_current(const struct removal_report *r, uint64_t now_ns)
{
    return r->member != 0 && now_ns - r->last_ns < REMOVAL_KEPT_MS * (uint64_t)NS_PER_MS;
}

static struct removal_report *find_report(struct peers *p, uint64_t member, uint64_t now_ns)
{
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        struct removal_report *r = &p->removal.reports[i];
        if (r->member == member && is_current(r, now_ns))
            return r;
    }
    return NULL;
}

/* Record that `member` reports this member as removed. Returns NULL if the table of reports is
 * full. */
static struct removal_report *note(struct peers *p, uint64_t member, uint64_t now_ns)
{
    struct removal_report *r = find_report(p, member, now_ns);
    for (size_t i = 0; i < MEMBERS_MAX && !r; i++)
        if (!is_current(&p->removal.reports[i], now_ns)) {
            r = &p->removal.reports[i];
            *r = (struct removal_report){.member = member, .since_ns = now_ns};
        }
    if (r)
        r->last_ns = now_ns;
    return r;
}

static bool has_majority(struct peers *p, uint64_t now_ns)
{
    const struct members *ms = state_members(member_state(p->opt.member));
    size_t voters = 0;
    size_t agree = 0;
    for (size_t i = 0; i < ms->n; i++) {
        const struct pb_member *m = &ms->v[i]->m;
        if (m->is_learner || m->id == p->opt.self)
            continue;
        voters++;
        agree += find_report(p, m->id, now_ns) && !member_reaches(p->opt.member, m->id);
    }
    return agree >= 2 && agree > voters / 2;
}

static bool is_contradicted(const struct peers *p)
{
    struct consensus_server servers[PEERS_MAX];
    size_t n = consensus_servers(member_consensus(p->opt.member), servers, PEERS_MAX);
    for (size_t i = 0; i < n; i++)
        if (servers[i].id != p->opt.self && member_reaches(p->opt.member, servers[i].id))
            return true;
    return identity_has_known_leader(p);
}

static void stop_unconfirmed(struct peers *p, uint64_t from, const char *why)
{
    AUTO(mem_free_at)
    char *sentence = mem_printf(
        "member %" PRIx64 " reports that this member was permanently removed from the cluster, "
        "which cannot be verified without peer certificates: %s. If `moat ctl member list` does "
        "not show %" PRIx64 ", add the member again with an empty data directory; otherwise find "
        "out what listens at that peer URL",
        from, why, p->opt.self);
    p->removal.stopping = true;
    p->opt.on_stop(p->opt.arg, RC_FOREIGN, sentence);
}

void removal_reported(struct peers *p, uint64_t from, bool verified, const char *why)
{
    uint64_t now_ns = env_now_ns(p->env);
    if (p->removal.stopping || identity_is_stranger(p, from))
        return;
    struct removal_report *r = note(p, from, now_ns);
    if (r && is_contradicted(p))
        r->since_ns = now_ns;
    bool confirmed = members_was_removed(state_members(member_state(p->opt.member)), p->opt.self) ||
                     has_majority(p, now_ns);
    bool credible = strstr(why, REMOVAL_BY_RECOVERY) ||
                    (r && now_ns - r->since_ns >= REMOVAL_WAIT_MS * (uint64_t)NS_PER_MS);
    if (confirmed || (credible && verified)) {
        p->removal.stopping = true;
        p->opt.on_removed(p->opt.arg);
    } else if (credible) {
        stop_unconfirmed(p, from, why);
    }
}

void removal_proved(struct peers *p, uint64_t from)
{
    if (p->removal.stopping || identity_is_stranger(p, from))
        return;
    p->removal.stopping = true;
    p->opt.on_removed(p->opt.arg);
}

void removal_note_failure(struct peers *p, uint64_t from, const char *why)
{
    /* The text comes from a TLS alert, or from the sshd of a member. */
    if (strstr(why, ": revoked certificate") &&
        members_was_removed(state_members(member_state(p->opt.member)), p->opt.self))
        removal_proved(p, from);
}
