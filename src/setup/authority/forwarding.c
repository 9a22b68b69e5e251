#include "setup/authority/forwarding.h"

#include "core/base/ip.h"
#include "core/base/text.h"
#include "core/crypto/digest.h"
#include "core/os/atomic_file.h"
#include "core/x509/der.h"
#include "pki/ca/rotate.h"
#include "setup/authority/authority.h"
#include "setup/authority/member_url.h"
#include "ssh/proto/wire.h"

#define DERIVE_LABEL "moat forwarding CA 1" /* part of the stored format */

static bool is_trusted_for_clients(const struct ca *one)
{
    return one->role == CA_ROLE_TLS && !one->retired;
}

/* ---- The route ---- */

/* The oldest CA signs, because a machine may not have followed a rotation yet. */
static const struct ca *find_signer(const struct ca_dir *ca)
{
    for (const struct ca *one = ca->cas; one < ca->cas + ca->cas_n; one++)
        if (is_trusted_for_clients(one) && one->key)
            return one;
    return NULL;
}

/* The forwarding CA of a lost CA is known only from the earlier route. */
static struct texts list_authorities(struct ca_dir *ca, const struct route *old)
{
    struct texts all = {0};
    for (const struct ca *one = ca->cas; one < ca->cas + ca->cas_n; one++) {
        if (!is_trusted_for_clients(one))
            continue;
        AUTO(buf_fini) struct buf blob = {0};
        AUTO(buf_fini) struct buf line = {0};
        struct pki_key *key = one->key ? pki_key_derive(one->key, DERIVE_LABEL) : NULL;
        if (!key) {
            all = old->authorities;
            continue;
        }
        ssh_key_write(key, &blob);
        pki_key_free(key);
        ssh_line_write(buf_slice(&blob), "", &line);
        const char *text = arena_string(&ca->arena, buf_slice(&line));
        if (!texts_contain(all, text))
            texts_add(&all, &ca->arena, text);
    }
    return all;
}

static enum rc make_entry(const struct forwarding_change *c, struct arena *arena, const char **line,
                          struct route_host *host, struct err *err)
{
    struct address peer = {0};
    enum rc rc = member_url_parse(c->peer_url, &peer, err);
    *line = arena_printf(arena, "%s %s %s", c->owner, peer.name, c->ssh_host);
    if (!route_host_parse(*line, arena, host))
        rc = err_set(err, RC_INVALID,
                     "the request has no valid SSH port and host key: use the same release of moat "
                     "on both machines");
    return rc;
}

static enum rc list_hosts(struct ca_dir *ca, const struct route *old,
                          const struct forwarding_change *c, struct texts *out, struct err *err)
{
    const char *line = NULL;
    struct route_host added = {.owner = "", .name = ""};
    struct route_host h;
    enum rc rc = text_is_set(c->ssh_host) ? make_entry(c, &ca->arena, &line, &added, err) : RC_OK;
    for (size_t i = 0;
         i < old->hosts.n && !c->founds && route_host_parse(old->hosts.v[i], &ca->arena, &h); i++) {
        bool is_replaced =
            line && strcmp(line, old->hosts.v[i]) != 0 &&
            (ip_is_same_host(h.name, added.name) || strcmp(h.owner, added.owner) == 0);
        if (!is_replaced && ca_key_is_in_use(ca_key_find(ca, h.owner)))
            texts_add(out, &ca->arena, old->hosts.v[i]);
    }
    if (line && !texts_contain(*out, line))
        texts_add(out, &ca->arena, line);
    return rc;
}

static bool are_same(struct texts a, struct texts b)
{
    bool same = a.n == b.n;
    for (size_t i = 0; same && i < a.n; i++)
        same = strcmp(a.v[i], b.v[i]) == 0;
    return same;
}

/* Another copy of the directory may have changed the route. */
static struct route choose_newest(struct ca_dir *ca, const struct route *own,
                                  struct slice published)
{
    struct route other;
    bool adopts = route_parse(published, &ca->arena, &other, NULL) == RC_OK &&
                  !route_is_older(&other, own) && forwarding_is_trusted(ca, &other);
    return adopts ? other : *own;
}

enum rc forwarding_update(struct ca_dir *ca, const struct forwarding_change *change,
                          struct route *out, struct err *err)
{
    const struct route own = route_read(ca->dir, &ca->arena);
    const struct route old = choose_newest(ca, &own, change->published);
    const struct ca *signer = find_signer(ca);
    const bool has_entry = text_is_set(change->ssh_host);
    *out = old;
    if (!signer || (!old.pem && !has_entry))
        return RC_OK;
    struct route next = {.epoch = route_epoch(ca->dir),
                         .active = change->founds ? has_entry : old.active || change->activates,
                         .authorities = list_authorities(ca, &old)};
    enum rc rc = list_hosts(ca, &old, change, &next.hosts, err);
    if (rc != RC_OK)
        return rc;
    if (next.epoch != old.epoch || next.active != old.active || !are_same(next.hosts, old.hosts) ||
        !are_same(next.authorities, old.authorities) ||
        !route_is_signed_by(&old, slice_str(signer->pem))) {
        next.number = next.epoch == old.epoch ? old.number + 1 : 1;
        route_sign(&next, signer->key, &ca->arena);
        *out = next;
    }
    if (slice_eq(out->signed_text, own.signed_text))
        return RC_OK;
    if (ca->record.fd < 0)
        return RC_AGAIN;
    return atomic_file_write(arena_printf(&ca->arena, "%s/" ROUTE_FILE, ca->dir),
                             slice_str(out->pem), ATOMIC_FILE_PUBLIC, err);
}

enum rc forwarding_check_host(struct ca_dir *ca, const char *member, const char *peer_url,
                              const char *ssh_host, struct err *err)
{
    const struct forwarding_change c = {.ssh_host = ssh_host, .peer_url = peer_url, .owner = ""};
    const struct route r = route_read(ca->dir, &ca->arena);
    struct route_host wanted;
    struct route_host listed;
    enum rc rc = make_entry(&c, &ca->arena, &(const char *){NULL}, &wanted, err);
    if (rc != RC_OK || !route_find_host(&r, wanted.name, &ca->arena, &listed))
        return rc;
    const struct ca_key *owner = ca_key_find(ca, listed.owner);
    if (!ca_key_is_in_use(owner) || strcmp(owner->name, member) == 0)
        return RC_OK;
    return err_set(err, RC_ADDR_IN_USE,
                   "%s is the SSH host of the member %s: choose another --address. If that machine "
                   "is no longer a member, run: moat pki revoke %s",
                   wanted.name, owner->name, owner->name);
}

/* A thief of the CA must not be able to use up the numbers, or those of a later epoch. */
bool forwarding_is_trusted(const struct ca_dir *ca, const struct route *r)
{
    AUTO(buf_fini) struct buf trusted = {0};
    ca_append_trusted(ca, CA_ROLE_TLS, &trusted);
    return r->epoch <= route_epoch(ca->dir) && r->number < ROUTE_NUMBER_MAX / 2 &&
           route_is_signed_by(r, buf_slice(&trusted));
}

/* ---- Certificates ---- */

/* A member's issuer changes to the new forwarding CA when it changes to the new CA for members. */
static const struct ca *find_authority(const struct ca_dir *ca, const struct ca *issuer)
{
    if (issuer->retired || issuer->role == CA_ROLE_TLS)
        return issuer->retired ? NULL : issuer;
    if (!rotation_is_old(ca, issuer))
        return ca_signer(ca, CA_ROLE_TLS);
    for (const struct ca *one = ca->cas; one < ca->cas + ca->cas_n; one++)
        if (is_trusted_for_clients(one))
            return one;
    return NULL;
}

void forwarding_certify(const struct ca_dir *ca, const struct issued *i, struct buf *out)
{
    AUTO(buf_fini) struct buf blob = {0};
    AUTO(buf_fini) struct buf principals = {0};
    AUTO(buf_fini) struct buf extensions = {0};
    uint8_t nonce[DIGEST_SHA256_LEN];
    const struct ca *issuer = ca_issuer_of(ca, i);
    const struct ca *by = find_authority(ca, issuer);
    struct pki_key *signer = by && by->key ? pki_key_derive(by->key, DERIVE_LABEL) : NULL;
    struct pki_key *key = issued_key(i);
    /* The attendant examines the peer ports during a rotation. */
    bool is_member = issuer->role == CA_ROLE_MEMBERS || strcmp(i->name, AUTHORITY_USER) == 0;
    ssh_wr_string(&principals,
                  slice_str(is_member ? ROUTE_MEMBER_PRINCIPAL : ROUTE_CLIENT_PRINCIPAL));
    ssh_option_write(&extensions, "permit-port-forwarding", NULL);
    digest_sha256(slice_str(i->cert), nonce); /* the TLS certificate has a random serial number */
    struct ssh_cert cert = {.kind = SSH_CERT_USER,
                            .serial = load_u64(nonce) | 1,
                            .id = slice_str(i->name),
                            .principals = buf_slice(&principals),
                            .until_s = (uint64_t)i->until_s + 1,
                            .extensions = buf_slice(&extensions),
                            .nonce = slice_of(nonce, sizeof(nonce))};
    if (signer && key && ssh_key_is_supported(key)) {
        ssh_key_write(key, &blob);
        if (ssh_key_parse(buf_slice(&blob), &cert.key, NULL) == RC_OK)
            ssh_cert_issue(&cert, signer, out);
    }
    pki_key_free(key);
    pki_key_free(signer);
}

void forwarding_certify_pem(const struct ca_dir *ca, const struct issued *i, struct buf *out)
{
    AUTO(buf_fini) struct buf blob = {0};
    forwarding_certify(ca, i, &blob);
    if (blob.n > 0)
        pki_der_write_pem(ROUTE_CERT_LABEL, buf_slice(&blob), out);
}

const char *forwarding_offer(const struct ca_dir *ca, const struct issued *one,
                             const struct issued *other, struct arena *arena)
{
    AUTO(buf_fini) struct buf text = {0};
    const struct route r = route_read(ca->dir, arena);
    if (!r.pem)
        return "";
    buf_append_str(&text, r.pem);
    forwarding_certify_pem(ca, one, &text);
    if (other)
        forwarding_certify_pem(ca, other, &text);
    return arena_string(arena, buf_slice(&text));
}
