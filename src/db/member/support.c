/* Records the protocol version and feature level that each member has announced (level.h). */
#include "db/member/inner.h"
#include "db/member/level.h"

static size_t find_peer(const struct member *m, uint64_t id)
{
    size_t i = 0;
    while (i < m->level.peer_n && m->level.peers[i].id != id)
        i++;
    return i;
}

/* Find a slot whose peer is not a member. One exists, because the table has more slots than a
 * cluster can have members. */
static size_t find_unused(const struct member *m)
{
    size_t i = 0;
    while (members_find(state_members(m->state), m->level.peers[i].id))
        i++;
    return i;
}

void member_set_support(struct member *m, uint64_t id, struct member_support support)
{
    size_t i = find_peer(m, id);
    if (i == ARRAY_LEN(m->level.peers))
        i = find_unused(m);
    else if (i == m->level.peer_n)
        m->level.peer_n++;
    m->level.peers[i] = (struct level_peer){id, support};
}

struct member_support member_support(const struct member *m, uint64_t id)
{
    if (id == m->id.member)
        return (struct member_support){.level = m->opt.level_max,
                                       .founding = state_founding_level(m->state)};
    size_t i = find_peer(m, id);
    return i < m->level.peer_n ? m->level.peers[i].support : (struct member_support){0};
}
