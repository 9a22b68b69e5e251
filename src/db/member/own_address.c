/* Finds this member's own peer URLs in its stored data. */
#include "core/base/mem.h"
#include "db/member/address.h"
#include "db/member/inner.h"
#include "db/state/members.h"

#include <stdlib.h>

void own_address_set(struct member *m, char *address)
{
    free(m->address);
    m->address = address;
    m->id.address = address;
}

bool own_address_take_listed(struct member *m)
{
    const struct pb_member *listed = members_find(state_members(m->state), m->id.member);
    if (listed)
        own_address_set(m, address_join(listed->peer_urls, listed->peer_urls_n));
    return listed;
}

void own_address_load(struct member *m, const struct wal_entry *e)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct raft_request r;
    struct pb_member_change_request change;
    if (e->kind != WAL_COMMAND || members_find(state_members(m->state), m->id.member) ||
        raft_request_parse(e->body, &r) != RC_OK ||
        (r.field != RAFT_REQUEST_MEMBER_ADD && r.field != RAFT_REQUEST_MEMBER_UPDATE) ||
        wire_decode(&wire_member_change_request, r.body, &arena, &change) != RC_OK)
        return;
    if (!change.member || change.member->id != m->id.member)
        return;
    free(m->logged_address);
    m->logged_address = address_join(change.member->peer_urls, change.member->peer_urls_n);
}

/* Prefer the member list, then the WAL entry that added this member, then the Raft configuration.
 * The Raft configuration has the URLs of a founding member, but only the ID of an added member. */
void own_address_resolve(struct member *m)
{
    const char *first =
        m->logged_address ? m->logged_address : consensus_address(m->consensus, m->id.member);
    if (!own_address_take_listed(m) && first)
        own_address_set(m, mem_strdup(first));
}
