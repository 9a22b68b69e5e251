#include "daemon/listen/auto_tls.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/os/disk.h"
#include "core/x509/member.h"

#include <stdlib.h>

#define YEAR_S (365 * 86400LL)

/* The member's own intermediate CA (its "issuer"), which signs the automatically generated TLS
 * certificate. All fields are zero if the TLS certificate is self-signed instead. */
struct signer {
    struct buf pem; /* the issuer's certificate chain, which is sent to peers */
    struct pki_cert *cert;
    struct pki_key *key;
    struct pki_life life;
};

static enum rc read_signer(const char *dir, struct signer *by, struct err *err)
{
    AUTO(mem_free_at) char *cert = mem_printf("%s/cert.pem", dir);
    AUTO(mem_free_at) char *key = mem_printf("%s/key.pem", dir);
    AUTO(secret_buf_fini) struct buf secret = {0};
    struct pki_template t = {0};
    struct err why = {0};
    enum rc rc = atomic_file_read(cert, &by->pem, err);
    if (rc == RC_OK)
        rc = atomic_file_read(key, &secret, err);
    if (rc != RC_OK)
        return rc;
    rc = pki_cert_read(buf_slice(&by->pem), &by->cert, &why);
    if (rc == RC_OK)
        rc = pki_cert_template(by->cert, &t, &why);
    by->life = t.life;
    pki_template_fini(&t);
    if (rc != RC_OK)
        return err_set(err, rc, "%s: %s", cert, why.text);
    rc = pki_key_read(buf_slice(&secret), NULL, &by->key, &why);
    if (rc == RC_OK && !pki_cert_matches_key(by->cert, by->key))
        rc = err_set(&why, RC_INVALID,
                     "the key does not match the certificate in the same directory");
    return rc == RC_OK ? RC_OK : err_set(err, rc, "%s: %s", key, why.text);
}

static void signer_fini(struct signer *by)
{
    buf_fini(&by->pem);
    pki_cert_free(by->cert);
    pki_key_free(by->key);
}

/* Return true if the certificate needs no renewal yet. A certificate signed by the member's
 * intermediate CA is normally renewed long before it expires. It is not renewed early in two cases:
 * - The CA expires at the same time as the certificate, so a new one would last no longer.
 * - The CA is not valid yet, so the local clock is probably wrong. */
static bool lasts(const struct pki_template *t, const struct signer *by, int64_t now_s)
{
    if (!by->cert)
        return t->ca && t->life.to_s > now_s + AUTO_TLS_RENEW_S;
    if (now_s < by->life.from_s)
        return true;
    return t->life.from_s <= now_s && now_s < t->life.to_s &&
           (now_s < pki_member_due_s(t) || t->life.to_s == by->life.to_s);
}

/* Read the generated certificate and key. Returns false unless both are readable and match each
 * other. */
static bool read_pair(const struct auto_tls *s, struct buf *pem, struct pki_template *t)
{
    AUTO(secret_buf_fini) struct buf key = {0};
    struct pki_cert *c = NULL;
    struct pki_key *k = NULL;
    bool good = atomic_file_read(s->cert, pem, NULL) == RC_OK &&
                atomic_file_read(s->key, &key, NULL) == RC_OK &&
                pki_cert_read(buf_slice(pem), &c, NULL) == RC_OK &&
                pki_key_read(buf_slice(&key), NULL, &k, NULL) == RC_OK &&
                pki_cert_matches_key(c, k) && pki_cert_template(c, t, NULL) == RC_OK;
    pki_cert_free(c);
    pki_key_free(k);
    return good;
}

/* Like etcd's, a self-signed certificate is a CA certificate that is also valid for servers. */
static enum rc sign_itself(const struct auto_tls_options *opt, const struct pki_key *key,
                           int64_t now_s, struct pki_cert **out, struct err *err)
{
    struct pki_template t = {.usages = TO(PKI_DIGITAL_SIGNATURE) | TO(PKI_KEY_ENCIPHERMENT) |
                                       TO(PKI_CRL_SIGN) | TO(PKI_SERVER_AUTH),
                             .ca = true,
                             .life = {now_s, now_s + (int64_t)opt->years * YEAR_S}};
    char address[IP_TEXT_MAX];
    pki_list_add(&t.subject, PKI_ORGANIZATION, SLICE_LIT("etcd"));
    for (size_t i = 0; i < opt->urls->n; i++)
        if (!conf_url_is_socket(&opt->urls->v[i]))
            pki_list_add_host(&t.names, slice_str(ip_without_zone(opt->urls->v[i].host, address)));
    enum rc rc = pki_cert_issue(&t, key, &(struct pki_issuer){.key = key}, out, err);
    pki_template_fini(&t);
    return rc;
}

/* Return the existing private key for a renewed peer certificate, or NULL if a new key is needed.
 * The key is normally reused, because other members may have pinned it (--peer-identity=tofu).
 *
 * A new key is needed if the member's intermediate CA has a new key. The old CA key may have been
 * stolen, and the peer key was stored on the same machine. */
static struct pki_key *key_to_keep(const struct auto_tls *s, const struct auto_tls_options *opt,
                                   const struct signer *by, struct slice old_chain)
{
    static const char end[] = "-----END CERTIFICATE-----";
    AUTO(secret_buf_fini) struct buf secret = {0};
    struct pki_cert *old_issuer = NULL;
    struct pki_key *key = NULL;
    const uint8_t *at = old_chain.n ? memmem(old_chain.p, old_chain.n, end, strlen(end)) : NULL;
    if (!at || !by->cert || strcmp(opt->kind, "peer") != 0)
        return NULL;
    struct slice above = slice_skip(old_chain, (size_t)(at - old_chain.p) + strlen(end));
    bool kept = pki_cert_read(above, &old_issuer, NULL) == RC_OK &&
                pki_cert_matches_key(old_issuer, by->key) &&
                atomic_file_read(s->key, &secret, NULL) == RC_OK &&
                pki_key_read(buf_slice(&secret), NULL, &key, NULL) == RC_OK;
    pki_cert_free(old_issuer);
    return kept ? key : NULL;
}

static enum rc make(const struct auto_tls *s, const struct auto_tls_options *opt,
                    const struct signer *by, struct slice old_chain, int64_t now_s, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    AUTO(secret_buf_fini) struct buf secret = {0};
    struct atomic_file_set files = {0};
    struct pki_key *key = key_to_keep(s, opt, by, old_chain);
    struct pki_cert *cert = NULL;
    struct err why = {0};
    enum rc rc = key ? RC_OK : pki_key_new(PKI_ECDSA, by->cert ? 256 : 521, &key, err);
    if (rc == RC_OK && !by->cert)
        rc = sign_itself(opt, key, now_s, &cert, err);
    else if (rc == RC_OK &&
             pki_member_issue(&(struct pki_issuer){by->cert, by->key}, key, now_s, &cert, &why))
        rc = err_set(err, why.rc,
                     "%s/cert.pem: %s: issue or renew this certificate with `moat pki`, and copy "
                     "it to that path",
                     opt->issuer, why.text);
    if (rc == RC_OK) {
        pki_key_write(key, &secret);
        pki_cert_write(cert, &text);
        buf_append_slice(&text, buf_slice(&by->pem));
        rc = atomic_file_set_add(&files, s->key, buf_slice(&secret), ATOMIC_FILE_SECRET, err);
    }
    if (rc == RC_OK)
        rc = atomic_file_set_add(&files, s->cert, buf_slice(&text), ATOMIC_FILE_PUBLIC, err);
    if (rc == RC_OK)
        rc = atomic_file_set_commit(&files, err);
    atomic_file_set_fini(&files);
    pki_cert_free(cert);
    pki_key_free(key);
    return rc;
}

void auto_tls_log(const struct auto_tls *s, const struct auto_tls_options *opt, struct log *log)
{
    if (!s->made)
        return;
    if (opt->issuer)
        log_info(log, "tls.issued", "certificate", STR(s->cert), "issuer", STR(opt->issuer));
    else
        log_warn(log, "automatically generate certificates", "certificate", STR(s->cert), "years",
                 U64(opt->years));
}

enum rc auto_tls_renew(struct auto_tls *s, struct env *env, const struct auto_tls_options *opt,
                       struct err *err)
{
    AUTO(mem_free_at) char *place = mem_printf("%s/fixtures/%s", opt->dir, opt->kind);
    AUTO(buf_fini) struct buf pem = {0};
    int64_t now_s = (int64_t)(env->clock->wall_ns(env->clock) / NS_PER_S);
    struct signer by = {0};
    struct pki_template t = {0};
    auto_tls_fini(s);
    s->cert = mem_printf("%s/cert.pem", place);
    s->key = mem_printf("%s/key.pem", place);
    enum rc rc = opt->issuer ? read_signer(opt->issuer, &by, err) : RC_OK;
    s->issuer_life = by.life;
    bool there = read_pair(s, &pem, &t);
    s->usable = there && now_s < t.life.to_s && t.ca == !opt->issuer;
    if (rc == RC_OK && !(there && slice_has_suffix(buf_slice(&pem), buf_slice(&by.pem)) &&
                         lasts(&t, &by, now_s))) {
        rc = os_disk_make_path(env->disk, place, err);
        if (rc == RC_OK)
            rc = make(s, opt, &by, buf_slice(&pem), now_s, err);
        s->made = rc == RC_OK;
    }
    pki_template_fini(&t);
    signer_fini(&by);
    return rc;
}

enum rc auto_tls_find(struct auto_tls *s, struct env *env, const struct auto_tls_options *opt,
                      struct err *err)
{
    enum rc rc = auto_tls_renew(s, env, opt, err);
    auto_tls_log(s, opt, env->log);
    return rc;
}

enum rc auto_tls_read_issuer(const struct auto_tls_options *opt, struct pki_cert **out,
                             struct err *err)
{
    AUTO(signer_fini) struct signer by = {0};
    enum rc rc = read_signer(opt->issuer, &by, err);
    return rc == RC_OK ? pki_cert_read(buf_slice(&by.pem), out, err) : rc;
}

void auto_tls_fini(struct auto_tls *s)
{
    free(s->cert);
    free(s->key);
    *s = (struct auto_tls){0};
}
