#include "server/peer/identity.h"

#include "core/text/url.h"
#include "db/state/members.h"
#include "server/peer/inner.h"
#include "server/peer/pins.h"

#include <inttypes.h>

/* ---- Strangers: member IDs that this member does not know ---- */

static bool is_recorded(const struct peers *p, uint64_t member)
{
    return members_find(state_members(member_state(p->opt.member)), member);
}

bool identity_is_stranger(const struct peers *p, uint64_t member)
{
    return !consensus_has_server(member_consensus(p->opt.member), member) &&
           !is_recorded(p, member);
}

bool identity_is_alone(const struct peers *p)
{
    return state_members(member_state(p->opt.member))->n <= 1 &&
           consensus_is_leader(member_consensus(p->opt.member));
}

/* Another member counts as the leader only if it was heard from recently. Asking Raft is not
 * enough: a learner never starts an election, so it would remember a dead leader forever. */
bool identity_has_known_leader(const struct peers *p)
{
    uint64_t leader = consensus_leader(member_consensus(p->opt.member));
    if (leader == 0 || identity_is_stranger(p, leader))
        return false;
    return leader == p->opt.self ||
           env_now_ns(p->env) - p->led_ns < IDENTITY_LEADER_SILENT_MS * (uint64_t)NS_PER_MS;
}

/* ---- Verifying by host name (--peer-identity=san) ---- */

static enum rc verify_hosts(const struct peers *p, uint64_t member, struct x509_st *certificate,
                            struct err *why)
{
    const struct pb_member *m = members_find(state_members(member_state(p->opt.member)), member);
    if (!m) /* the check is repeated once the member's URLs are known */
        return RC_OK;
    for (size_t i = 0; i < m->peer_urls_n; i++) {
        struct conf_url url;
        struct err unused = {0};
        if (conf_url_parse(m->peer_urls[i], &url, &unused) != RC_OK)
            continue;
        bool is = conf_url_is_socket(&url) || tls_certificate_is_for(certificate, url.host);
        conf_url_fini(&url);
        if (is)
            return RC_OK;
    }
    return err_set(
        why, RC_FOREIGN,
        "the peer's certificate is not valid for any host in the peer URLs of member %" PRIx64
        " (%.*s), as --peer-identity=san requires",
        member, m->peer_urls_n ? (int)m->peer_urls[0].n : 0,
        m->peer_urls_n ? (const char *)m->peer_urls[0].p : "");
}

enum rc identity_verify_name(const struct identity_claim *claim, struct slice urls, struct err *why)
{
    AUTO(conf_urls_fini) struct conf_urls parsed = {0};
    if (conf_urls_parse(urls, &parsed, &(struct err){0}) == RC_OK && parsed.n == 1 &&
        tls_certificate_is_for(claim->certificate, parsed.v[0].host))
        return RC_OK;
    return err_set(why, RC_FOREIGN,
                   "%" PRIx64 " is not a known member, and its certificate is not valid for the "
                   "name of the outbound member that it claims to be",
                   claim->member);
}

/* ---- All checks ---- */

enum rc identity_verify(struct peers *p, struct identity_claim *claim, struct err *why)
{
    enum rc rc = RC_OK;
    if (!claim->certificate)
        return RC_OK;
    /* Reject an unknown member ID while this member has a known leader, because it learns of every
     * new member from that leader. Outgoing connections are exempt: they carry only replies to
     * messages that were already accepted on an incoming connection. */
    if (!claim->dialled && identity_is_stranger(p, claim->member) && identity_has_known_leader(p) &&
        !identity_is_alone(p))
        return err_set(why, RC_FOREIGN,
                       "%" PRIx64 " is not a known member: if it was just added, it will be "
                       "accepted when the membership change arrives from the leader",
                       claim->member);
    if (p->opt.identity == PEERS_IDENTITY_HOSTS)
        rc = verify_hosts(p, claim->member, claim->certificate, why);
    if (p->opt.identity == PEERS_IDENTITY_FIRST_KEY)
        rc = pins_check(p, claim, why);
    claim->bound = rc == RC_OK && is_recorded(p, claim->member);
    return rc;
}

/* Check the peer's identity again on a connection that is already open. This check cannot wait for
 * the pinned keys (pins.h) to be read from disk, so it fails if a read is needed. The peer then
 * reconnects, and the check during the handshake does wait. */
bool identity_holds(struct peers *p, struct identity_claim *claim)
{
    struct err unused = {0};
    return claim->bound || identity_verify(p, claim, &unused) == RC_OK;
}
