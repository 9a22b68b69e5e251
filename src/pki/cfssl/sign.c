#include "pki/cfssl/sign.h"

#include "core/base/secret.h"
#include "core/cli/environment.h"
#include "core/os/atomic_file.h"
#include "core/text/json_write.h"
#include "core/x509/extras.h"
#include "core/x509/serial.h"

#define HOUR_S 3600L
#define ROOT_S (43800 * HOUR_S)
#define SELF_S (2190 * HOUR_S)

/* ---- Files ---- */

enum rc sign_read_source(struct cfssl *c, const char *from, enum cfssl_code code, struct buf *out)
{
    struct err err = {0};
    if (strncmp(from, "env:", 4) == 0) {
        const char *value = environment_get(from + 4);
        if (value)
            buf_append_str(out, value);
        return value ? RC_OK : cfssl_fail(c, code, "the variable %s is not set", from + 4);
    }
    if (strncmp(from, "file:", 5) == 0)
        from += 5;
    return atomic_file_read(from, out, &err) == RC_OK ? RC_OK : cfssl_fail(c, code, "%s", err.text);
}

enum rc sign_read_cert(struct cfssl *c, const char *path, struct pki_cert **out)
{
    struct buf pem = {0};
    struct err err = {0};
    enum rc rc = sign_read_source(c, path, CFSSL_PLAIN, &pem);
    if (rc == RC_OK && pki_cert_read(buf_slice(&pem), out, &err) != RC_OK) {
        (void)err_set(&c->help, RC_INVALID, "%s: %s", path, err.text);
        rc = pem.n > 0 && memmem(pem.p, pem.n, "-----BEGIN ", 11)
                 ? cfssl_fail(c, CFSSL_CERT_PARSE, "Failed to parse certificate")
                 : cfssl_fail(c, CFSSL_CERT_DECODE, "Failed to decode certificate");
    }
    secret_buf_fini(&pem);
    return rc;
}

enum rc sign_read_key(struct cfssl *c, const char *path, struct pki_key **out)
{
    AUTO(secret_buf_fini) struct buf pem = {0};
    enum rc rc = sign_read_source(c, path, CFSSL_CERT_READ, &pem);
    return rc == RC_OK ? sign_parse_key(c, path, buf_slice(&pem), out) : rc;
}

enum rc sign_parse_key(struct cfssl *c, const char *path, struct slice pem, struct pki_key **out)
{
    const char *passphrase = environment_get("CFSSL_CA_PK_PASSWORD");
    struct err err = {0};
    enum rc read = pki_key_read(pem, passphrase && *passphrase ? passphrase : NULL, out, &err);
    if (read == RC_OK)
        return RC_OK;
    (void)err_set(&c->help, RC_INVALID, "%s: %s%s", path, err.text,
                  read == RC_PERMISSION ? " (the passphrase is read from CFSSL_CA_PK_PASSWORD)"
                                        : "");
    return read == RC_PERMISSION  ? cfssl_fail(c, CFSSL_KEY_ENCRYPTED, "Private key is encrypted.")
           : read == RC_NOT_FOUND ? cfssl_fail(c, CFSSL_KEY_DECODE, "Failed to decode private key")
                                  : cfssl_fail(c, CFSSL_KEY_PARSE, "Failed to parse private key");
}

enum rc sign_read_csr(struct cfssl *c, const char *path, struct buf *pem, struct pki_template *t,
                      struct pki_key **key)
{
    struct pki_key *its = NULL;
    struct err err = {0};
    enum rc rc = sign_read_source(c, path, CFSSL_PLAIN, pem);
    if (rc != RC_OK)
        return rc;
    rc = request_parse(buf_slice(pem), t, &its, &err);
    if (rc != RC_OK) {
        (void)err_set(&c->help, RC_INVALID, "%s: %s", path, err.text);
        return rc == RC_NOT_FOUND ? cfssl_fail(c, CFSSL_CSR_DECODE, "CSR Decode failed")
                                  : cfssl_fail(c, CFSSL_CSR_PARSE, "CSR Parsing failed");
    }
    if (key)
        *key = its;
    else
        pki_key_free(its);
    return RC_OK;
}

enum rc sign_need_ca(struct cfssl *c)
{
    if (!*flag_string(c->flags, "ca"))
        return cfssl_fail(c, CFSSL_PLAIN, "need a CA certificate (provide one with -ca)");
    if (!*flag_string(c->flags, "ca-key"))
        return cfssl_fail(c, CFSSL_PLAIN, "need a CA key (provide one with -ca-key)");
    return RC_OK;
}

enum rc cfssl_signer_open(struct cfssl *c, struct signer *out)
{
    *out = (struct signer){0};
    enum rc rc = policy_read(c, cfssl_flag(c, "config"), &out->policy);
    if (rc == RC_OK)
        rc = policy_remote(c, &out->policy, &out->remote);
    if (rc != RC_OK || out->remote.url)
        return rc;
    rc = sign_need_ca(c);
    if (rc == RC_OK)
        rc = sign_read_cert(c, flag_string(c->flags, "ca"), &out->cert);
    if (rc == RC_OK)
        rc = sign_read_key(c, flag_string(c->flags, "ca-key"), &out->key);
    return rc;
}

void cfssl_signer_close(struct signer *s)
{
    policy_fini(&s->policy);
    secret_fini(&s->remote.key);
    pki_cert_free(s->cert);
    pki_key_free(s->key);
}

/* ---- Signing ---- */

static enum rc issue(struct cfssl *c, const struct pki_template *t, const struct pki_key *key,
                     const struct pki_issuer *issuer, struct buf *out)
{
    struct pki_serial number = {0};
    struct buf serial = {0};
    struct err err = {0};
    if (pki_cert_issue_pem(t, key, issuer, &number, out, &err) != RC_OK)
        return cfssl_fail(c, CFSSL_CERT, "%s", err.text);
    pki_serial_write(slice_of(number.p, number.n), &serial);
    cfssl_log(c, CFSSL_INFO, "signed certificate with serial number %.*s", (int)serial.n,
              (const char *)serial.p);
    buf_fini(&serial);
    return RC_OK;
}

static void add_kind(struct pki_list *out, const struct pki_list *from, unsigned kind)
{
    for (size_t i = 0; i < from->n; i++)
        if (from->v[i].kind == kind)
            pki_list_add(out, kind, slice_str(from->v[i].text));
}

static int64_t minute_of(int64_t now_s)
{
    return (now_s + 30) / 60 * 60;
}

/* Return the requested hosts that go into a CA certificate. As in cfssl, only IP addresses are
 * kept. */
static struct pki_list names_of_ca(const struct pki_list *asked)
{
    struct pki_list names = {0};
    add_kind(&names, asked, PKI_IP);
    return names;
}

static enum rc refuse_ca(struct cfssl *c, const char *why, const char *help)
{
    cfssl_log(c, CFSSL_ERROR, "%s", why);
    (void)err_set(&c->help, RC_INVALID, "%s", help);
    return cfssl_fail(c, CFSSL_REQUEST, "Policy violation request");
}

static enum rc check_ca(struct cfssl *c, const struct signer *s, const struct profile *p,
                        const struct pki_template *asked)
{
    struct pki_template above = {0};
    struct err err = {0};
    if (asked->ca && !p->ca)
        return refuse_ca(c, "local signer policy disallows issuing CA certificate",
                         "the request is for a CA certificate: the signing profile needs "
                         "\"ca_constraint\": {\"is_ca\": true}");
    if (!p->ca)
        return RC_OK;
    if (pki_cert_template(s->cert, &above, &err) != RC_OK)
        return cfssl_fail(c, CFSSL_CERT_PARSE, "%s", err.text);
    bool limited = above.path_limited;
    unsigned len = above.path_len;
    pki_template_fini(&above);
    if (limited && len == 0)
        return refuse_ca(c, "local signer certificate disallows issuing CA certificate",
                         "the -ca certificate does not allow intermediate CAs (pathlen:0)");
    if (limited && asked->path_limited && asked->path_len >= len)
        return refuse_ca(
            c, "local signer certificate disallows CA MaxPathLen extending",
            "the request's \"pathlen\" must be less than the path length of the -ca certificate");
    return RC_OK;
}

/* Return the first name in `in` that has one of the given kinds and does not match the whitelist,
 * or NULL. */
static const char *find_unlisted(const struct whitelist *names, const struct pki_list *in,
                                 uint32_t kinds)
{
    for (size_t i = 0; i < in->n; i++)
        if (kinds & TO(in->v[i].kind) && !whitelist_has(names, in->v[i].text))
            return in->v[i].text;
    return NULL;
}

/* The common name, DNS names, email addresses and URIs must match the profile's name_whitelist. IP
 * addresses are not checked. */
static enum rc check_names(struct cfssl *c, const struct profile *p, const struct pki_template *t)
{
    if (!p->names)
        return RC_OK;
    const char *name = find_unlisted(p->names, &t->subject, TO(PKI_COMMON_NAME));
    if (!name)
        name = find_unlisted(p->names, &t->names, TO(PKI_DNS) | TO(PKI_EMAIL) | TO(PKI_URI));
    if (!name)
        return RC_OK;
    (void)err_set(&c->help, RC_INVALID, "the profile's \"name_whitelist\" does not allow \"%s\"",
                  name);
    return cfssl_fail(c, CFSSL_NOT_LISTED, "Request does not match policy whitelist");
}

/* Warn if the new certificate expires after its CA or has a weak RSA key. The certificate is issued
 * in spite of the warning. */
static void warn_of_use(const struct cfssl *c, const struct pki_cert *ca, const struct pki_key *key,
                        int64_t to_s)
{
    if (pki_cert_not_after_s(ca) < to_s)
        cfssl_log(c, CFSSL_WARNING,
                  "the CA's certificate expires before this certificate, which will not be trusted "
                  "after that: renew the CA in time (gencert -renewca)");
    if (pki_key_type(key) == PKI_RSA && pki_key_bits(key) < PKI_RSA_BITS_MIN)
        cfssl_log(c, CFSSL_WARNING,
                  "the request's %u-bit RSA key is too weak for most programs: use %u bits or more",
                  pki_key_bits(key), PKI_RSA_BITS_MIN);
}

static void fill_urls(const struct cfssl *c, const struct profile *own, const struct profile *p,
                      struct pki_list *out)
{
    const char *crl = cfssl_flag(c, "crl");
    for (unsigned kind = PKI_URL_OCSP; kind <= PKI_URL_CRL; kind++)
        if (kind == PKI_URL_CRL && crl)
            pki_list_add(out, kind, slice_str(crl));
        else if (pki_list_find(&p->urls, kind) || (kind == PKI_URL_ISSUER && p->has_issuer_urls))
            add_kind(out, &p->urls, kind);
        else
            add_kind(out, &own->urls, kind);
}

/* Return the request's extensions that go into the certificate. basicConstraints is never copied,
 * so that a request cannot make itself a CA. */
static struct pki_list copy_extensions(const struct pki_template *asked, bool all)
{
    struct pki_list copied = {0};
    for (size_t i = 0; i < asked->extensions.n; i++) {
        const struct pki_item *e = &asked->extensions.v[i];
        if (all ? !pki_item_has_oid(e, PKI_OID_BASIC_CONSTRAINTS)
                : pki_item_has_oid(e, REQUEST_OID_DELEGATION))
            pki_list_add(&copied, e->kind, slice_str(e->text));
    }
    return copied;
}

static enum rc check_usages(struct cfssl *c, const struct profile *p)
{
    if (p->usages != 0)
        return RC_OK;
    (void)err_set(&c->help, RC_INVALID,
                  "select a profile that has \"usages\" with -profile, or add \"usages\" to the "
                  "default profile");
    return cfssl_fail(c, CFSSL_NO_USAGE, "Invalid policy: no key usage available");
}

enum rc cfssl_signer_sign(struct cfssl *c, const struct signer *s, const char *profile,
                          const struct pki_template *asked, const struct pki_key *key,
                          struct buf *out)
{
    const struct profile *own = &s->policy.v[0];
    const struct profile *p = policy_profile(c, &s->policy, profile);
    struct pki_list addresses = names_of_ca(&asked->names);
    bool shorter = asked->path_limited && (!p->path_limited || asked->path_len < p->path_len);
    struct pki_template t = {.subject = asked->subject,
                             .names = p->ca ? addresses : asked->names,
                             .policies = p->policies,
                             .extensions = copy_extensions(asked, p->copy_extensions),
                             .usages = p->usages,
                             .ca = p->ca,
                             .path_limited = p->path_limited || shorter,
                             .path_len = shorter ? asked->path_len : p->path_len,
                             .ocsp_no_check = p->ocsp_no_check,
                             .life = policy_life(&s->policy, p, c->now_s)};
    enum rc rc = check_ca(c, s, p, asked);
    if (rc == RC_OK)
        rc = check_usages(c, p);
    fill_urls(c, own, p, &t.urls);
    if (rc == RC_OK)
        rc = check_names(c, p, asked);
    if (rc == RC_OK)
        rc = issue(c, &t, key, &(struct pki_issuer){s->cert, s->key}, out);
    if (rc == RC_OK)
        warn_of_use(c, s->cert, key, t.life.to_s);
    pki_list_fini(&t.extensions);
    pki_list_fini(&t.urls);
    pki_list_fini(&addresses);
    return rc;
}

enum rc signer_answer(struct cfssl *c, const struct signer *s, const struct pki_template *asked,
                      const struct pki_key *key, struct slice csr, struct buf *out)
{
    const char *profile = flag_string(c->flags, "profile");
    return s->remote.url ? remote_sign(c, &s->remote, profile, asked, csr, out)
                         : cfssl_signer_sign(c, s, profile, asked, key, out);
}

void signer_info(const struct cfssl *c, const struct signer *s, const char *profile,
                 struct buf *out)
{
    const struct profile *p = policy_profile(c, &s->policy, profile);
    const struct node *usages = doc_member(p->json, "usages");
    const struct node *life = doc_member(p->json, "expiry");
    struct buf pem = {0};
    pki_cert_write(s->cert, &pem);
    pem.n--; /* remove the trailing newline */
    struct json_writer w = json_begin(out, JSON_GO);
    JSON_PUT(&w, "certificate", BYTES(buf_slice(&pem)));
    json_begin_array(&w, "usages");
    for (const struct node *n = usages ? usages->first : NULL; n; n = n->next)
        json_put_value(&w, NULL, STR(n->text));
    if (!p->json)
        buf_append_str(out, "\"signing\",\"key encipherment\",\"server auth\",\"client auth\"");
    json_end(&w);
    JSON_PUT(&w, "expiry", STR(life ? life->text : p->json ? "" : "8760h"));
    json_finish(&w);
    buf_fini(&pem);
}

enum rc sign_root(struct cfssl *c, const struct request *r, const struct pki_key *key,
                  struct buf *out)
{
    struct pki_list addresses = names_of_ca(&r->t.names);
    struct pki_template t = {.subject = r->t.subject,
                             .names = addresses,
                             .extensions = copy_extensions(&r->t, false),
                             .usages = TO(PKI_CERT_SIGN) | TO(PKI_CRL_SIGN),
                             .ca = true,
                             .path_limited = r->t.path_limited,
                             .path_len = r->t.path_len};
    t.life.from_s = minute_of(c->now_s) - (r->ca_backdate_s ? r->ca_backdate_s : POLICY_BACKDATE_S);
    t.life.to_s = t.life.from_s + (r->ca_life_s ? r->ca_life_s : ROOT_S);
    if (r->crl_url && *r->crl_url)
        pki_list_add(&t.urls, PKI_URL_CRL, slice_str(r->crl_url));
    enum rc rc = issue(c, &t, key, &(struct pki_issuer){.key = key}, out);
    pki_list_fini(&t.extensions);
    pki_list_fini(&t.urls);
    pki_list_fini(&addresses);
    return rc;
}

enum rc sign_again(struct cfssl *c, struct buf *out)
{
    struct pki_cert *old = NULL;
    struct pki_cert *cert = NULL;
    struct pki_key *key = NULL;
    struct pki_template t = {0};
    struct err err = {0};
    enum rc rc = sign_read_cert(c, flag_string(c->flags, "ca"), &old);
    if (rc == RC_OK)
        rc = sign_read_key(c, flag_string(c->flags, "ca-key"), &key);
    if (rc == RC_OK && pki_cert_template(old, &t, &err) != RC_OK)
        rc = cfssl_fail(c, CFSSL_CERT_PARSE, "%s", err.text);
    if (rc == RC_OK && !t.ca)
        rc = cfssl_fail(c, CFSSL_PLAIN, "input certificate is not a CA cert");
    if (rc == RC_OK && !pki_cert_matches_key(old, key))
        rc = cfssl_fail(c, CFSSL_KEY_MISMATCH, "Private key does not match public key");
    struct pki_life life = {.from_s = minute_of(c->now_s) - POLICY_BACKDATE_S};
    life.to_s = life.from_s + t.life.to_s - t.life.from_s;
    if (rc == RC_OK &&
        pki_cert_renew(old, &life, key, &(struct pki_issuer){.key = key}, &cert, &err) != RC_OK)
        rc = cfssl_fail(c, CFSSL_CERT, "%s", err.text);
    if (rc == RC_OK)
        pki_cert_write(cert, out);
    pki_template_fini(&t);
    pki_cert_free(cert);
    pki_cert_free(old);
    pki_key_free(key);
    return rc;
}

enum rc sign_self(struct cfssl *c, const struct request *r, const struct pki_key *key,
                  struct buf *out)
{
    const char *name = flag_string(c->flags, "profile");
    struct policy policy = {0};
    enum rc rc = policy_read(c, cfssl_flag(c, "config"), &policy);
    const struct profile *p = rc == RC_OK ? policy_profile(c, &policy, name) : NULL;
    if (p)
        rc = check_usages(c, p);
    if (p && rc == RC_OK) {
        /* The certificate is self-signed, so the request is trusted: copy all its extensions,
         * including basicConstraints. */
        struct pki_template t = {.subject = r->t.subject,
                                 .names = r->t.names,
                                 .extensions = r->t.extensions,
                                 .usages = p->usages,
                                 .ca = p->ca,
                                 .path_limited = p->path_limited,
                                 .path_len = p->path_len};
        add_kind(&t.urls, &p->urls, PKI_URL_ISSUER);
        t.life.from_s = c->now_s - POLICY_BACKDATE_S;
        t.life.to_s = c->now_s + (policy.file.path && p->life_s ? p->life_s : SELF_S);
        rc = issue(c, &t, key, &(struct pki_issuer){.key = key}, out);
        pki_list_fini(&t.urls);
    }
    policy_fini(&policy);
    return rc;
}
