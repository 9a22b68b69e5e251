#include "db/member/serving.h"

#include "db/member/conflict.h"
#include "db/member/inner.h"
#include "db/state/members.h"

/* Return true if this member is the only voter. Its log is then complete, so it can serve clients
 * at once. It skips the usual wait for a linearizable read and for the publication of its client
 * URLs, neither of which would finish on a full disk. */
static bool is_only_voter(const struct member *m)
{
    return consensus_is_leader(m->consensus) && consensus_quorum(m->consensus).voters == 1;
}

/* Return true while a new cluster waits for its feature level to be raised for the first time.
 * Serving starts only after that, so that the first clients do not see the lowest level. The wait
 * has a time limit, because on a full disk the increase may never be proposed. */
static bool awaits_level(const struct member *m)
{
    return env_now_ns(m->env) < m->serving.founding_until_ns && level_awaits_first_raise(m);
}

/* Return true if this member has published its client URLs. Being in the member list is not enough,
 * because a restore adds members without client URLs. */
static bool has_ever_published(const struct member *m)
{
    const struct pb_member *self = members_find(state_members(m->state), m->id.member);
    return self && self->client_urls_n > 0;
}

static bool has_caught_up(const struct member *m)
{
    bool publishes = m->opt.name && m->opt.client_url_count > 0;
    return m->serving.confirmed && (!publishes || has_ever_published(m));
}

static void on_confirmed(struct read_waiter *w, enum rc rc)
{
    CONTAINER_OF(w, struct member, serving.read)->serving.confirmed = rc == RC_OK;
}

void serving_begin(struct member *m)
{
    m->serving.leaderless_ns = env_now_ns(m->env);
    if (is_only_voter(m)) { /* consensus_start has already applied the whole log */
        m->serving.founding_until_ns =
            env_now_ns(m->env) + (uint64_t)MEMBER_WAIT_MS_MAX * NS_PER_MS;
        m->serving.all = !awaits_level(m);
        return;
    }
    m->serving.read = (struct read_waiter){.ready = on_confirmed};
    consensus_read(m->consensus, &m->serving.read);
}

bool serving_step(struct member *m)
{
    if (m->serving.all)
        return initial_auth_step(m);
    if (consensus_leader(m->consensus) != 0)
        m->serving.leaderless_ns = env_now_ns(m->env);
    if (m->serving.founding_until_ns != 0)
        m->serving.all = !awaits_level(m);
    else
        m->serving.all =
            has_caught_up(m) || (is_only_voter(m) && consensus_is_caught_up_leader(m->consensus));
    return m->serving.all;
}

static bool finds_no_leader(const struct member *m)
{
    uint64_t waited_ns = env_now_ns(m->env) - m->serving.leaderless_ns;
    return consensus_leader(m->consensus) == 0 &&
           waited_ns >= SERVING_LEADERLESS_MAX * member_election_ns(m);
}

static enum member_service possible_service(const struct member *m)
{
    if (storage_damage(m->storage) || (m->opt.repaired && !m->serving.all) ||
        member_is_suspended(m) || initial_auth_next(m))
        return MEMBER_SERVES_NOTHING;
    /* During a migration from etcd, the database is rebuilt from etcd's files and may be weeks old.
     * Serve nothing until it has caught up. */
    if (m->delegate && !m->serving.all &&
        state_applied(m->state) < consensus_committed(m->consensus))
        return MEMBER_SERVES_NOTHING;
    if (*member_conflict(m))
        return member_has_joined(m) ? MEMBER_SERVES_LOCAL_READS : MEMBER_SERVES_NOTHING;
    if (m->serving.all)
        return member_is_stalled(m) ? MEMBER_SERVES_LOCAL_READS : MEMBER_SERVES_ALL;
    return member_has_joined(m) && finds_no_leader(m) ? MEMBER_SERVES_LOCAL_READS
                                                      : MEMBER_SERVES_NOTHING;
}

enum member_service member_service(const struct member *m)
{
    enum member_service service = possible_service(m);
    return m->serving.restricted && service > m->serving.most ? MEMBER_SERVES_NOTHING : service;
}

/* Lease renewals are also accepted while there is no leader. They then wait for the election to
 * finish. */
bool member_forwards_renewals(const struct member *m)
{
    uint64_t leader = consensus_leader(m->consensus);
    bool electing = leader == 0 && m->serving.all && !m->delegate;
    return (electing || member_speaks_protocol_4(m, leader)) && member_has_joined(m) &&
           !m->serving.restricted && !*member_conflict(m) && !storage_damage(m->storage) &&
           !initial_auth_next(m);
}

void member_restrict(struct member *m, enum member_service most, const char *reason)
{
    m->serving.restricted = most != MEMBER_SERVES_ALL;
    m->serving.most = most;
    m->serving.reason = reason;
}

const char *member_restriction(const struct member *m)
{
    if (member_is_stalled(m))
        return member_has_room(m) ? "this member cannot apply writes because its disk does not "
                                    "respond; use another member, and check the disk"
                                  : "this member cannot apply writes because its disk is full; use "
                                    "another member, and free disk space";
    return m->serving.restricted || consensus_leader(m->consensus) == 0 ? m->serving.reason : NULL;
}

bool member_has_joined(const struct member *m)
{
    return m->serving.all || has_ever_published(m);
}

bool member_is_published(const struct member *m)
{
    const struct pb_member *self = members_find(state_members(m->state), m->id.member);
    if (!self)
        return m->serving.all && state_members(m->state)->n == 0;
    return m->opt.name && publish_is_known(m, self);
}

void member_await_writes(struct member *m, struct read_waiter *w)
{
    consensus_read(m->consensus, w);
}
