#include "pki/trust/issuer.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/x509/member.h"
#include "core/x509/path.h"
#include "core/x509/server_cert.h"

static enum rc read_chain(const char *dir, const char *name, struct pki_chain *out, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir, name);
    AUTO(buf_fini) struct buf pem = {0};
    struct err why = {0};
    enum rc rc = atomic_file_read(path, &pem, err);
    if (rc == RC_OK && pki_chain_read(buf_slice(&pem), out, &why) != RC_OK)
        return err_set(err, RC_CORRUPT, "%s: %s", path, why.text);
    return rc;
}

static bool permits(const struct pki_template *issuer, const char *host)
{
    AUTO(pki_list_fini) struct pki_list hosts = {0};
    pki_member_hosts(issuer, &hosts);
    for (size_t i = 0; i < hosts.n; i++)
        if (ip_is_same_host(hosts.v[i].text, host))
            return true;
    return false;
}

/* Return the notBefore of the issuer's CA, or 0 if that CA is no longer trusted. */
static int64_t ca_start_s(const struct pki_chain *cas, const struct pki_cert *issuer)
{
    AUTO(pki_template_fini) struct pki_template t = {0};
    for (size_t i = 0; i < cas->n; i++)
        if (pki_path_is_link(issuer, cas->v[i]) && pki_cert_template(cas->v[i], &t, NULL) == RC_OK)
            break;
    return t.life.from_s;
}

static enum rc check_successor(const struct issuer_offer *o, const struct pki_chain *cas,
                               const struct pki_cert *own, const struct pki_cert *next,
                               struct err *err)
{
    AUTO(pki_template_fini) struct pki_template old = {0};
    AUTO(pki_template_fini) struct pki_template t = {0};
    if (pki_cert_template(own, &old, err) != RC_OK || pki_cert_template(next, &t, err) != RC_OK)
        return RC_MALFORMED;
    const char *name = pki_list_find(&old.subject, PKI_COMMON_NAME);
    if (!t.ca || !name || !pki_list_contains(&t.subject, name))
        return err_set(err, RC_PERMISSION, "the certificate is not an issuer for this member");
    /* The newer CA wins, because a thief of the old CA can choose any notBefore. */
    int64_t ca_newer_s = ca_start_s(cas, next) - ca_start_s(cas, own);
    if (ca_newer_s < 0 || (ca_newer_s == 0 && t.life.from_s <= old.life.from_s))
        return err_set(err, RC_EXISTS, "the issuer is not newer than %s/cert.pem", o->dir);
    for (size_t i = 0; i < o->peer_urls->n; i++)
        if (!permits(&t, o->peer_urls->v[i].host))
            return err_set(err, RC_INVALID, "the issuer is not valid for the peer URL %s",
                           o->peer_urls->v[i].text);
    return RC_OK;
}

/* Without the certificate for client URLs, some clients would reject the member. */
static enum rc write_both(const struct issuer_offer *o, struct pki_server_cert_search *s,
                          struct err *err)
{
    AUTO(mem_free_at) char *server = mem_printf("%s/" PKI_SERVER_CERT_FILE, o->dir);
    AUTO(mem_free_at) char *cert = mem_printf("%s/cert.pem", o->dir);
    AUTO(buf_fini) struct buf pem = {0};
    pki_cert_write(s->issuer, &pem);
    if (o->is_revoked(o->arg, buf_slice(&pem)))
        return err_set(err, RC_PERMISSION, "the issuer was revoked");
    if (!pki_server_cert_search(s, o->server_certs))
        return err_set(err, RC_NOT_FOUND,
                       "the CA has not published the issuer's certificate for client URLs");
    enum rc rc = atomic_file_write(server, buf_slice(&s->pem), ATOMIC_FILE_PUBLIC, err);
    buf_fini(&s->pem);
    return rc == RC_OK ? atomic_file_write(cert, buf_slice(&pem), ATOMIC_FILE_PUBLIC, err) : rc;
}

static const struct pki_cert *find_same_key(const struct pki_chain *in, const struct pki_cert *own)
{
    struct pki_key *key = pki_cert_key(own);
    const struct pki_cert *found = NULL;
    for (size_t i = 0; key && !found && i < in->n; i++)
        found = pki_cert_matches_key(in->v[i], key) ? in->v[i] : NULL;
    pki_key_free(key);
    return found;
}

enum rc issuer_adopt(const struct issuer_offer *o, struct err *err)
{
    AUTO(pki_chain_fini) struct pki_chain own = {0};
    AUTO(pki_chain_fini) struct pki_chain cas = {0};
    AUTO(pki_chain_fini) struct pki_chain offered = {0};
    struct err why = {0};
    enum rc rc = read_chain(o->dir, "cert.pem", &own, err);
    if (rc == RC_OK)
        rc = read_chain(o->dir, "members.pem", &cas, err);
    if (rc != RC_OK)
        return rc;
    if (o->issuers.n <= PKI_SERVER_CERTS_BYTES_MAX)
        (void)!pki_chain_read(o->issuers, &offered, NULL);
    const struct pki_cert *next = find_same_key(&offered, own.v[0]);
    if (!next)
        return err_set(err, RC_NOT_FOUND, "the value has no certificate for this member's key");
    if (pki_path_same(next, own.v[0]))
        return RC_END;
    if (pki_chain_verify(&cas, next, 0, o->now_s, &why) != RC_OK)
        return err_set(err, RC_PERMISSION,
                       "cannot verify the issuer with %s/members.pem and this machine's clock: %s",
                       o->dir, why.text);
    struct pki_server_cert_search search = {next, &cas, o->now_s};
    rc = check_successor(o, &cas, own.v[0], next, err);
    return rc == RC_OK ? write_both(o, &search, err) : rc;
}
