/* grant - issues, describes and revokes the certificates of one newcomer. */
#include "setup/authority/grant.h"
#include "core/base/ip.h"
#include "core/base/text.h"
#include "core/text/outbound.h"
#include "pki/ca/issue.h"
#include "pki/ca/names.h"
#include "pki/ca/revoke.h"
#include "pki/ca/server_certs.h"
#include "pki/trust/bundle.h"
#include "setup/authority/forwarding.h"
#include "setup/authority/issuers.h"
#include "setup/authority/member_url.h"

static const char *const loopback_hosts[] = {"localhost", "127.0.0.1", "::1"};

/* ---- Hosts ---- */

static enum rc check_outbound_hosts(const char *member, const char *peer, const char *client,
                                    struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    const char *own = member_url_outbound_host(member, &arena);
    if (strcmp(peer, own) != 0)
        return err_set(err, RC_INVALID,
                       "the host %s is reserved, and the outbound member %s can use only %s: run "
                       "`moat join` without --address",
                       peer, member, own);
    if (!ip_is_address(client))
        return err_set(err, RC_INVALID,
                       "an outbound member needs an IP address on its LAN, not the name %s: run "
                       "`moat join` without --address",
                       client);
    return RC_OK;
}

/* The cluster connects to the peer URL, which shows that the member has that host. Nothing would
 * show it for another host in the client URL. */
enum rc grant_check_urls(const char *member, const char *peer_url, const char *client_url,
                         const char *bound_host, struct err *err)
{
    struct address peer = {0};
    struct address client = {0};
    enum rc rc = member_url_parse(peer_url, &peer, err);
    if (rc == RC_OK)
        rc = member_url_parse(client_url, &client, err);
    if (rc == RC_OK && *bound_host && !ip_is_same_host(peer.name, bound_host))
        return err_set(err, RC_INVALID,
                       "this token is only for the host %s, not for %s: run `moat join` on that "
                       "machine, with --address %s",
                       bound_host, peer.name, bound_host);
    if (rc == RC_OK && member_url_is_reserved(peer.name))
        return check_outbound_hosts(member, peer.name, client.name, err);
    if (rc == RC_OK && !ip_is_same_host(client.name, peer.name) &&
        !member_url_is_loopback(client.name))
        return err_set(err, RC_INVALID,
                       "the client URL %s has another host than the peer URL %s: use one --address "
                       "for both",
                       client_url, peer_url);
    return rc;
}

/* ---- Issuing and revoking ---- */

/* Nothing shows that an outbound member has the LAN address that it states. Members recognize each
 * other by their peer hosts, so the address is left out if it is the peer host of another member.
 * In turn, no later member gets a peer host that an outbound member's issuer has. */
static void add_lan_host(const struct ca_dir *ca, const struct grant *g, struct pki_list *hosts)
{
    struct address lan;
    if (g->lan_url && outbound_is_url(slice_str(g->peer_url)) &&
        member_url_parse(g->lan_url, &lan, NULL) == RC_OK && !member_url_is_loopback(lan.name) &&
        !issuers_find_holder(ca, lan.name, ISSUERS_REACHABLE, g->member) &&
        issuers_check_peer_url(ca, g->lan_url, NULL) == RC_OK)
        pki_list_add(hosts, 0, slice_str(lan.name));
}

enum rc grant_issue_issuer(struct ca_dir *ca, const struct grant *g, struct err *err)
{
    struct address peer = {0};
    struct pki_list hosts = {0};
    enum rc rc = member_url_parse(g->peer_url, &peer, err);
    if (rc == RC_OK)
        rc = issuers_check_peer_url(ca, g->peer_url, err);
    if (rc != RC_OK)
        return rc;
    pki_list_add(&hosts, 0, slice_str(peer.name));
    add_lan_host(ca, g, &hosts);
    for (size_t i = 0; i < ARRAY_LEN(loopback_hosts); i++)
        if (!ip_is_same_host(peer.name, loopback_hosts[i]))
            pki_list_add(&hosts, 0, slice_str(loopback_hosts[i]));
    rc = issuers_issue(ca, g->member, g->issuer_key, &hosts, err);
    pki_list_fini(&hosts);
    return rc;
}

/* The notes come first, so that no certificate lacks them after an interruption. */
static enum rc note_machine(struct ca_dir *ca, const struct grant *g, struct err *err)
{
    char client[CA_KEY_HASH_LEN + 1];
    char issuer[CA_KEY_HASH_LEN + 1];
    enum rc rc = RC_OK;
    ca_key_hash(g->client_key, client);
    if (g->facts && !ca_key_is_in_use(ca_key_find(ca, client))) {
        struct machine m = *g->facts;
        m.key = client;
        rc = machine_update(ca, &m, err);
    }
    if (rc != RC_OK || !g->member || ca_key_is_in_use(ca_key_of(ca, g->issuer_key)))
        return rc;
    ca_key_hash(g->issuer_key, issuer);
    return ca_key_note(ca, (struct event){.key = issuer, .owner = client}, err);
}

enum rc grant_issue(struct ca_dir *ca, const struct grant *g, struct err *err)
{
    const struct issue_request client = {.name = g->user, .profile = RULES_ENROLLED};
    enum rc rc = note_machine(ca, g, err);
    if (rc == RC_OK && g->member && !ca_is_valid(ca, ca_find_for_key(ca, g->member, g->issuer_key)))
        rc = grant_issue_issuer(ca, g, err);
    if (rc == RC_OK && !ca_is_valid(ca, ca_find_for_key(ca, g->user, g->client_key)))
        rc = ca_issue_for_key(ca, &client, g->client_key, 0, err);
    return rc;
}

enum rc grant_add_host(struct ca_dir *ca, const struct grant *g, bool founds, struct err *err)
{
    char owner[CA_KEY_HASH_LEN + 1];
    if (!founds && !text_is_set(g->ssh_host))
        return RC_OK;
    ca_key_hash(g->issuer_key, owner);
    const struct forwarding_change change = {
        .ssh_host = g->ssh_host, .peer_url = g->peer_url, .owner = owner, .founds = founds};
    return forwarding_update(ca, &change, &(struct route){0}, err);
}

enum rc grant_revoke(struct ca_dir *ca, const struct grant *g, struct err *err)
{
    enum rc rc = g->member ? ca_revoke_key(ca, g->member, g->issuer_key, err) : RC_OK;
    return rc == RC_OK ? ca_revoke_key(ca, g->user, g->client_key, err) : rc;
}

/* ---- The files ---- */

void grant_append_chain(const struct ca_dir *ca, const struct issued *i, struct buf *out)
{
    buf_append_str(out, i->cert);
    buf_append_slice(out, buf_slice(&ca_issuer_of(ca, i)->intermediates));
}

static const char *take_text(struct arena *arena, struct buf *text)
{
    const char *kept = arena_string(arena, buf_slice(text));
    buf_clear(text);
    return kept;
}

static enum rc describe_member(const struct ca_dir *ca, const struct issued *issuer,
                               struct arena *arena, struct message_answer *out, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    const char **trusted[CA_ROLE_COUNT] = {&out->ca, &out->members};
    const char **revoked[CA_ROLE_COUNT] = {&out->crl, &out->members_crl};
    enum rc rc = RC_OK;
    grant_append_chain(ca, issuer, &text);
    out->issuer_cert = take_text(arena, &text);
    server_certs_append(ca, issuer, &text);
    out->server_cert = take_text(arena, &text);
    for (enum ca_role r = 0; r < CA_ROLE_COUNT && rc == RC_OK; r++) {
        ca_append_trusted(ca, r, &text);
        *trusted[r] = take_text(arena, &text);
        rc = ca_append_crls(ca, r, &text, err);
        *revoked[r] = take_text(arena, &text);
    }
    return rc;
}

enum rc grant_describe(const struct ca_dir *ca, const struct grant *g, struct arena *arena,
                       struct message_answer *out, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    const struct issued *client = ca_find_for_key(ca, g->user, g->client_key);
    const struct issued *issuer = g->member ? ca_find_for_key(ca, g->member, g->issuer_key) : NULL;
    if (!client || (g->member && !issuer))
        return err_set(err, RC_CORRUPT,
                       "%s lacks the certificate of %s: check the directory with `moat pki verify`",
                       ca->record.path, client ? g->member : g->user);
    out->user = arena_string(arena, slice_str(g->user));
    grant_append_chain(ca, client, &text);
    out->client_cert = take_text(arena, &text);
    ca_append_servers(ca, &text);
    out->servers = take_text(arena, &text);
    out->route = forwarding_offer(ca, client, issuer, arena);
    struct trust_bundle bundle;
    enum rc rc = trust_read(ca->dir, arena, &bundle, err);
    out->trust = bundle.pem ? bundle.pem : "";
    return rc == RC_OK && issuer ? describe_member(ca, issuer, arena, out, err) : rc;
}
