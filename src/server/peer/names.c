/* names - answers questions about the hosts in the members' peer URLs. */
#include "core/base/mem.h"
#include "core/text/outbound.h"
#include "db/member/address.h"
#include "db/state/members.h"
#include "server/peer/receiver.h"
#include "server/peer/sender_inner.h"

char *peers_own_urls(const struct peers *p)
{
    const struct pb_member *noted =
        members_find(state_members(member_state(p->opt.member)), p->opt.self);
    return noted ? address_join(noted->peer_urls, noted->peer_urls_n) : mem_strdup(p->opt.urls);
}

uint16_t peers_own_port(const struct peers *p)
{
    AUTO(mem_free_at) char *own = peers_own_urls(p);
    AUTO(conf_urls_fini) struct conf_urls urls = {0};
    return conf_urls_parse(slice_str(own), &urls, &(struct err){0}) == RC_OK ? urls.v[0].port : 0;
}

/* A member that has moved has both kinds of URL, until its announcement and the member list agree.
 */
bool peers_is_outbound(const struct peers *p, uint64_t id)
{
    for (size_t i = 0; i < p->n; i++)
        for (size_t k = 0; p->senders[i]->id == id && k < p->senders[i]->urls.n; k++)
            if (outbound_is_host(slice_str(p->senders[i]->urls.v[k].host)))
                return true;
    return false;
}

static bool has_host(const struct conf_urls *urls, const char *host)
{
    for (size_t i = 0; i < urls->n; i++)
        if (slice_eq_fold(slice_str(urls->v[i].host), slice_str(host)))
            return true;
    return false;
}

uint64_t peers_named(const struct peers *p, const char *host)
{
    AUTO(mem_free_at) char *own = peers_own_urls(p);
    AUTO(conf_urls_fini) struct conf_urls urls = {0};
    if (conf_urls_parse(slice_str(own), &urls, &(struct err){0}) == RC_OK && has_host(&urls, host))
        return p->opt.self;
    /* A member that has missed a replacement knows the name under two IDs. */
    uint64_t id = 0;
    for (size_t i = 0; i < p->n; i++)
        if (has_host(&p->senders[i]->urls, host) &&
            (id == 0 || receivers_include(p, p->senders[i]->id)))
            id = p->senders[i]->id;
    return id;
}
