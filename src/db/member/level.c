#include "db/member/level.h"

#include "core/base/must.h"
#include "db/member/inner.h"
#include "db/member/reach.h"
#include "db/state/entry.h"

#include <inttypes.h>
#include <stdio.h>

#define RETRY_MS 100u /* delay before retrying a failed automatic raise of the feature level */

/* ---- Checking a member's feature level ---- */

struct label {
    char text[96];
};

/* Return "name (ID)" for messages, or only the ID: a member has no name until it has started
 * once. */
static struct label label_of(const struct member *m, uint64_t id)
{
    const struct pb_member *known = members_find(state_members(m->state), id);
    struct label label;
    if (known && known->name.n > 0)
        snprintf(label.text, sizeof(label.text), "%.*s (%" PRIx64 ")",
                 (int)(known->name.n < 64 ? known->name.n : 64), (const char *)known->name.p, id);
    else
        snprintf(label.text, sizeof(label.text), "%" PRIx64, id);
    return label;
}

enum rc member_check_support(const struct member *m, uint64_t id, unsigned level, struct err *err)
{
    unsigned needed = state_level(m->state);
    if (level >= needed)
        return RC_OK;
    return err_set(err, RC_VERSION,
                   "the cluster is at feature level %u, but member %" PRIx64
                   " supports only level %u; upgrade that member to moat %s or later",
                   needed, id, level, level_release(needed));
}

/* ---- Raising the feature level ---- */

static enum rc check_member(const struct member *m, uint64_t id, unsigned level, struct err *err)
{
    /* A follower leaves the members that it has no link to for the leader to check. */
    if (!consensus_is_leader(m->consensus) && !member_reaches(m, id) && member_is_running(m, id))
        return RC_OK;
    unsigned supported = member_support(m, id).level;
    if (id != m->id.member && !consensus_is_connected(m->consensus, id))
        return err_set(err, RC_AGAIN,
                       "cannot raise the feature level to %u: member %s is not connected; start "
                       "that member, or remove it from the cluster",
                       level, label_of(m, id).text);
    if (supported < level)
        return err_set(err, RC_VERSION,
                       "cannot raise the feature level to %u: member %s supports only level %u; "
                       "upgrade that member first",
                       level, label_of(m, id).text, supported);
    return RC_OK;
}

/* Besides the member list, also check the servers in the Raft configuration and the leader. If this
 * member lags, its member list may be incomplete. */
enum rc member_check_raise(const struct member *m, unsigned level, struct err *err)
{
    const struct members *ms = state_members(m->state);
    struct consensus_server servers[MEMBERS_MAX];
    size_t server_n = consensus_servers(m->consensus, servers, MEMBERS_MAX);
    enum rc rc = check_member(m, m->id.member, level, err);
    for (size_t i = 0; rc == RC_OK && i < ms->n; i++)
        rc = check_member(m, ms->v[i]->m.id, level, err);
    for (size_t i = 0; rc == RC_OK && i < server_n; i++)
        rc = check_member(m, servers[i].id, level, err);
    if (rc == RC_OK && consensus_leader(m->consensus) != 0)
        rc = check_member(m, consensus_leader(m->consensus), level, err);
    return rc;
}

bool member_raise_level(struct member *m, struct member_proposal *p, unsigned level,
                        struct slice author)
{
    struct level_raise raise = {.level = level};
    struct buf body = {0};
    must(level > LEVEL_BASE);
    while (raise.mark == 0)
        raise.mark = rng_u64(m->env->rng);
    level_raise_encode(&raise, &body);
    bool waits = member_propose(m, p,
                                &(struct member_request){.field = RAFT_REQUEST_LEVEL_RAISE,
                                                         .body = buf_slice(&body),
                                                         .author = author});
    buf_fini(&body);
    return waits;
}

/* ---- Enforcing the feature level ---- */

void level_note_entry(struct member *m, struct slice entry)
{
    unsigned level = entry_raises_to(entry);
    if (level > m->level.logged)
        m->level.logged = level;
}

bool level_allows(const struct member *m, const struct member_proposal *p)
{
    if (p->field == RAFT_REQUEST_LEVEL_RAISE) {
        struct err unused = {0};
        return member_check_raise(m, entry_raises_to(buf_slice(&p->waiter.entry)), &unused) ==
               RC_OK;
    }
    unsigned needed = entry_level(p->field);
    /* A follower may apply an increase of the feature level before the leader does, and then
     * forward a proposal that needs the new level. Accept such a proposal if the increase is
     * already in this leader's log. */
    return needed <= state_level(m->state) || (p->remote && needed <= m->level.logged);
}

/* ---- A new cluster ---- */

/* Return the lowest feature level that any member supported at bootstrap. Returns 0 once a member
 * has been removed, because that member may have been a founding member with an older release. */
static unsigned lowest_founding_level(const struct member *m)
{
    const struct members *ms = state_members(m->state);
    unsigned lowest = ms->removed_n == 0 ? state_founding_level(m->state) : 0;
    for (size_t i = 0; i < ms->n; i++) {
        unsigned founding = member_support(m, ms->v[i]->m.id).founding;
        lowest = founding < lowest ? founding : lowest;
    }
    return lowest;
}

static void on_raised(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct member *m = CONTAINER_OF(p, struct member, level.proposal);
    (void)why;
    buf_fini(&reply->body);
    m->level.proposing = false;
    m->level.retry_ns = env_now_ns(m->env) + (uint64_t)RETRY_MS * NS_PER_MS;
}

/* Return the feature level to which a new cluster can be raised automatically now, or 0 if there is
 * none. */
static unsigned due_level(const struct member *m)
{
    struct err unused = {0};
    if (state_founding_level(m->state) <= state_level(m->state))
        return 0;
    unsigned level = lowest_founding_level(m);
    if (level <= state_level(m->state) || member_check_raise(m, level, &unused) != RC_OK)
        return 0;
    return level;
}

bool level_awaits_first_raise(const struct member *m)
{
    return m->level.retry_ns == 0 && due_level(m) != 0;
}

/* The leader of a new cluster raises the feature level as soon as all initial members have
 * connected. The level cannot be set in the bootstrap entries: those must be identical on all
 * initial members, and some members may run an older release. */
void level_step(struct member *m)
{
    static const struct member_proposal_ops ops = {.done = on_raised};
    unsigned level = due_level(m);
    if (level == 0 || m->level.proposing || !consensus_is_caught_up_leader(m->consensus) ||
        env_now_ns(m->env) < m->level.retry_ns)
        return;
    m->level.proposing = true;
    m->level.proposal = (struct member_proposal){.ops = &ops};
    (void)member_raise_level(m, &m->level.proposal, level, (struct slice){0});
}
