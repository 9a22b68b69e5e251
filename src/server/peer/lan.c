#include "server/peer/lan.h"

#include "core/text/url_split.h"
#include "db/state/members.h"
#include "server/peer/receiver.h"

#include <stdio.h>

/* Find the first IP address in the member's client URLs. */
static bool find_address(const struct peers *p, uint64_t id, char out[IP_TEXT_MAX])
{
    const struct pb_member *m = members_find(state_members(member_state(p->opt.member)), id);
    for (size_t i = 0; m && i < m->client_urls_n; i++) {
        struct slice url = m->client_urls[i];
        (void)url_take_scheme(&url);
        const struct slice host = url_split_host(url_split(url, "/").host_port).name;
        snprintf(out, IP_TEXT_MAX, "%.*s", (int)host.n, (const char *)host.p);
        if (host.n < IP_TEXT_MAX && ip_is_address(out))
            return true;
    }
    return false;
}

static bool are_both_outbound(const struct peers *p, uint64_t id)
{
    return p->is_outbound && peers_is_outbound(p, id);
}

/* Return NULL if the member has no address to try. When the table is full, a member takes the entry
 * of another one. */
static struct lan_neighbor *find_neighbor(struct peers *p, uint64_t id)
{
    char address[IP_TEXT_MAX];
    if (!are_both_outbound(p, id) || !find_address(p, id, address))
        return NULL;
    size_t at = 0;
    while (at < PEERS_MAX && p->neighbors[at].id != id && p->neighbors[at].id != 0)
        at++;
    struct lan_neighbor *n = &p->neighbors[at < PEERS_MAX ? at : id % PEERS_MAX];
    if (n->id != id || strcmp(n->address, address) != 0) {
        *n = (struct lan_neighbor){.id = id};
        memcpy(n->address, address, sizeof(address));
    }
    return n;
}

static bool is_verified(const struct peers *p, uint64_t id, const char *address)
{
    const char *stored = peers_source(p, id);
    return stored && strcmp(stored, address) == 0;
}

/* A member that has dialed this one can do so again. A call-back is then the surer way, because
 * the member's address may have changed, and over SSH it needs no further login. */
const char *lan_choose(struct peers *p, uint64_t id, bool may_probe)
{
    struct lan_neighbor *n = find_neighbor(p, id);
    if (!n || receivers_include_dialed(p, id) || !io_ip_is_neighbor(n->address))
        return NULL;
    if (is_verified(p, id, n->address) && n->strangers < LAN_STRANGERS_MAX)
        return n->address;
    const uint64_t now_ns = env_now_ns(p->env);
    if (!may_probe || (n->probed_ns && now_ns - n->probed_ns < LAN_PROBE_MS * (uint64_t)NS_PER_MS))
        return NULL;
    n->probed_ns = now_ns;
    return n->address;
}

void lan_report(struct peers *p, uint64_t id, enum lan_result result)
{
    struct lan_neighbor *n = find_neighbor(p, id);
    if (!n)
        return;
    if (result == LAN_NOT_TRIED) {
        n->probed_ns = 0;
    } else if (result == LAN_STRANGER) {
        n->strangers += n->strangers < LAN_STRANGERS_MAX;
        n->probed_ns = env_now_ns(p->env);
    } else {
        struct peer_source source = {.id = id};
        n->strangers = 0;
        snprintf(source.ip, sizeof(source.ip), "%s", n->address);
        if (!is_verified(p, id, n->address))
            sources_store(p, &source);
    }
}

/* SSH hides the source, but verifies the host key at the address for every connection. */
void lan_note_source(struct peers *p, uint64_t id, struct slice source)
{
    const struct lan_neighbor *n = find_neighbor(p, id);
    if (n && (p->opt.through_ssh || slice_is(source, n->address)))
        lan_report(p, id, LAN_VERIFIED);
}

bool lan_is_between_sites(const struct peers *p, uint64_t id)
{
    char address[IP_TEXT_MAX];
    return are_both_outbound(p, id) && !receivers_include(p, id) &&
           !(find_address(p, id, address) && is_verified(p, id, address));
}
