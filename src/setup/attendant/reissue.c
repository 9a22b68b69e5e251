#include "setup/attendant/reissue.h"

#include "core/base/ip.h"
#include "core/base/text.h"
#include "core/x509/member.h"
#include "core/x509/request.h"
#include "pki/ca/machines.h"
#include "pki/ca/revoke.h"
#include "pki/ca/server_certs.h"
#include "setup/attendant/inner.h"
#include "setup/authority/issuers.h"
#include "setup/authority/member_url.h"

#define ABANDONED_S 600

/* ---- Revoking ---- */

/* Return a key that the move with the issuer i has made useless, or NULL. */
static const struct ca_key *find_useless(struct turn *t, const struct ca_dir *ca,
                                         const struct issued *i, const char *restarts)
{
    const struct ca_key *key = i->key;
    const struct ca_key *old = NULL;
    if (!ca_key_is_in_use(key) || !key->note.peer_url || key->first != i->order)
        return NULL;
    for (size_t k = 0; k < ca->issued.n; k++) {
        const struct ca_key *other = ca->issued.v[k].key;
        if (ca_key_is_in_use(other) && other->first < key->first &&
            strcmp(other->name, key->name) == 0)
            old = other;
    }
    if (!old)
        return NULL;
    t->a->moves_checked = 0;
    const struct pb_member *m = members_with_name(t, key->name);
    if (m && m == members_with_url(t, key->note.peer_url))
        return old;
    /* The only voter already serves with its new issuer before it updates its peer URL. */
    bool alone = m && !m->is_learner && t->a->voters == 1;
    bool abandoned = !alone && t->now_s - i->at_s > ABANDONED_S;
    return abandoned || strcmp(restarts, key->name) == 0 ? key : NULL;
}

/* `restarts` is "" or a member that gives up its unfinished move. */
static enum rc revoke_useless(struct turn *t, const char *restarts)
{
    for (;;) {
        struct ca_dir ca;
        const struct ca_key *key = NULL;
        size_t count = 0;
        enum rc rc = turn_read_ca(t, &ca);
        for (size_t k = 0; rc == RC_OK && k < ca.issued.n && !key; k++)
            key = find_useless(t, &ca, &ca.issued.v[k], restarts);
        const char *hash = key ? turn_printf(t, "%s", key->hash) : NULL;
        if (key)
            turn_report(t, "Revoking the issuer that %s does not use after a move.", key->name);
        ca_close(&ca);
        if (!hash)
            return rc;
        rc = turn_open_ca(t, &ca);
        if (rc == RC_OK)
            rc = ca_revoke_forever(&ca, ca_key_find(&ca, hash), &count, t->err);
        rc = turn_close_ca(t, &ca, rc);
        if (rc != RC_OK || count == 0)
            return rc;
    }
}

enum rc reissue_settle(struct turn *t)
{
    int64_t checked = t->a->renewed_s + t->a->renewed_bytes;
    if (t->a->moves_checked == checked)
        return RC_OK;
    t->a->moves_checked = checked;
    return revoke_useless(t, "");
}

/* ---- Issuing ---- */

bool reissue_covers(const struct issued *issuer, const char *host)
{
    AUTO(pki_template_fini) struct pki_template t = {0};
    AUTO(pki_list_fini) struct pki_list hosts = {0};
    if (issue_read_template(issuer, &t))
        pki_member_hosts(&t, &hosts);
    for (size_t k = 0; k < hosts.n; k++)
        if (ip_is_same_host(hosts.v[k].text, host))
            return true;
    return false;
}

/* The record decides, because a member can change the member list. */
static enum rc check_host(struct turn *t, const struct ca_dir *ca, const char *member,
                          const char *host)
{
    if (member_url_is_reserved(host) &&
        strcmp(host, member_url_outbound_host(member, &t->calls.arena)) != 0)
        return err_set(t->err, RC_INVALID,
                       "%s is reserved for outbound members: choose another --address", host);
    const char *outbound = issuers_find_holder(ca, host, ISSUERS_OUTBOUND, member);
    if (outbound)
        return err_set(t->err, RC_INVALID,
                       "%s is the LAN address in the certificate of the outbound member %s: choose "
                       "another --address, such as the router's public address with --behind-nat",
                       host, outbound);
    for (size_t k = 0; k < ca->issued.n; k++) {
        const struct issued *i = &ca->issued.v[k];
        if (i->cert && ca_is_valid(ca, i) && ca_issuer_of(ca, i)->role == CA_ROLE_MEMBERS &&
            !ca_issuer_of(ca, i)->retired && strcmp(i->name, member) != 0 &&
            reissue_covers(i, host))
            return err_set(t->err, RC_INVALID,
                           "%s belongs to the member %s: choose another --address, or first move "
                           "that member. If it is no longer a member, run: moat pki revoke %s",
                           host, i->name, i->name);
    }
    return RC_OK;
}

static enum rc issue(struct turn *t, struct ca_dir *ca, struct grant g, struct request_answer *out)
{
    const struct machines all = machines_list(ca, &t->calls.arena);
    const struct machine *m = NULL;
    char hash[CA_KEY_HASH_LEN + 1];
    AUTO(buf_fini) struct buf pem = {0};
    for (size_t k = 0; k < all.n; k++)
        if (strcmp(all.v[k].member, g.member) == 0 && !all.v[k].issuer->revoked_s &&
            (!m || m->adopted))
            m = &all.v[k];
    if (!m || ca_key_of(ca, g.issuer_key))
        return err_set(t->err, RC_INVALID,
                       "the member %s is revoked, or its key is not new. To add the machine again, "
                       "run: moat invite --member --replace %s",
                       g.member, g.member);
    ca_key_hash(g.issuer_key, hash);
    const struct event note = {.key = hash, .owner = m->key, .peer_url = g.peer_url};
    enum rc rc = ca_key_note(ca, note, t->err);
    if (rc == RC_OK)
        rc = grant_issue_issuer(ca, &g, t->err);
    if (rc == RC_OK)
        rc = grant_add_host(ca, &g, false, t->err);
    if (rc == RC_OK)
        rc = ca_finish(ca, t->err);
    if (rc != RC_OK)
        return rc;
    grant_append_chain(ca, ca_find(ca, g.member), &pem);
    out->issuer_cert = arena_string(&t->a->kept, buf_slice(&pem));
    buf_clear(&pem);
    server_certs_append(ca, ca_find(ca, g.member), &pem);
    out->server_cert = arena_string(&t->a->kept, buf_slice(&pem));
    out->route = forwarding_offer(ca, ca_find(ca, g.member), NULL, &t->a->kept);
    return RC_OK;
}

/* The common name shows that the certificate request was not copied from another machine. */
static enum rc grant(struct turn *t, const char *member, const struct request *r,
                     struct request_answer *out)
{
    struct ca_dir ca = {.record.fd = -1};
    struct pki_template template = {0};
    struct pki_key *key = NULL;
    struct address peer = {0};
    enum rc rc = pki_request_read(slice_str(r->csr), &template, &key, t->err);
    const char *name = pki_list_find(&template.subject, PKI_COMMON_NAME);
    if (rc == RC_OK && (!name || strcmp(name, member) != 0 || pki_key_type(key) != PKI_ECDSA))
        rc = err_set(t->err, RC_INVALID, "%s can request only its own ECDSA issuer", member);
    if (rc == RC_OK)
        rc = member_url_parse(r->subject, &peer, t->err);
    if (rc == RC_OK)
        rc = grant_check_urls(member, r->subject, text_is_set(r->lan_url) ? r->lan_url : r->subject,
                              "", t->err);
    if (rc == RC_OK)
        rc = turn_open_ca(t, &ca);
    if (rc == RC_OK)
        rc = issuers_check_peer_url(&ca, r->subject, t->err);
    if (rc == RC_OK)
        rc = check_host(t, &ca, member, peer.name);
    if (rc == RC_OK)
        rc = issue(t, &ca,
                   (struct grant){.member = member,
                                  .issuer_key = key,
                                  .peer_url = r->subject,
                                  .ssh_host = r->ssh_host,
                                  .lan_url = r->lan_url},
                   out);
    ca_close(&ca);
    pki_key_free(key);
    pki_template_fini(&template);
    return rc;
}

enum rc reissue_grant(struct turn *t, const char *member, const struct request *r,
                      struct request_answer *out)
{
    enum rc rc = turn_list_members(t);
    if (rc == RC_OK)
        rc = revoke_useless(t, *r->csr ? member : "");
    if (rc == RC_OK && text_is_set(r->ssh_host)) /* an older copy learns the current route */
        rc = publish_all(t);
    if (rc == RC_OK && *r->csr)
        rc = grant(t, member, r, out);
    return rc == RC_OK ? publish_all(t) : rc;
}

enum rc reissue_locally(struct attendant *a, const char *member, const char *alone,
                        const struct request *r, struct request_answer *out, struct err *err)
{
    struct turn t;
    enum rc rc = turn_begin(&t, a, err);
    if (rc == RC_OK && alone && *r->csr)
        return turn_end(&t, grant(&t, member, r, out));
    if (rc == RC_OK && alone) {
        t.cluster.endpoints = (struct texts){&alone, 1};
        rc = turn_save_cluster(&t);
    }
    if (rc == RC_OK)
        rc = turn_connect(&t);
    return turn_end(&t, rc == RC_OK ? reissue_grant(&t, member, r, out) : rc);
}
