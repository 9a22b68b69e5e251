#include "pki/ca/issue.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/x509/member.h"
#include "core/x509/pkcs8.h"
#include "pki/ca/names.h"
#include "pki/ca/revoke.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

bool issue_read_template(const struct issued *i, struct pki_template *out)
{
    struct pki_cert *cert = NULL;
    bool read = i && i->cert && pki_cert_read(slice_str(i->cert), &cert, NULL) == RC_OK &&
                pki_cert_template(cert, out, NULL) == RC_OK;
    pki_cert_free(cert);
    return read;
}

/* ---- Checking the request and building the template ---- */

static enum rc check_host(const struct pki_item *host, struct err *err)
{
    const char *text = host->text;
    bool url =
        host->kind == PKI_URI && (strncmp(text, "http", 4) == 0 || strncmp(text, "unix", 4) == 0);
    if (host->kind == PKI_DNS ? names_is_domain(text) : !url && !strchr(text, ' '))
        return RC_OK;
    char quoted[TEXT_QUOTED_MAX];
    return err_set(err, RC_INVALID, "%s is not a valid host: %s",
                   text_quote(slice_str(text), quoted), names_host_hint(text));
}

/* Check that a member's hosts can be written as name constraints in the member's intermediate CA.
 *
 * If the member has no DNS name among its hosts, its name must not look like a host name. Verifiers
 * would treat that common name as a host name, and check it against the constraints. */
static enum rc check_member(const char *name, const struct pki_list *hosts, struct err *err)
{
    if (strchr(name, '.') && names_is_domain(name) && !pki_list_find(hosts, PKI_DNS))
        return err_set(
            err, RC_INVALID,
            "%s looks like a host name: add it with --host, or choose a name without a dot", name);
    for (size_t i = 0; i < hosts->n; i++)
        if ((hosts->v[i].kind != PKI_DNS && hosts->v[i].kind != PKI_IP) ||
            strchr(hosts->v[i].text, '*'))
            return err_set(err, RC_INVALID,
                           "\"%s\" is not a valid host for a member: use an IP address or a DNS "
                           "name without wildcards",
                           hosts->v[i].text);
    return RC_OK;
}

static void add_hosts(const struct rules_profile *profile, const struct pki_list *hosts,
                      struct pki_template *out)
{
    struct pki_list permitted = {0};
    for (size_t i = 0; i < hosts->n; i++) {
        if (profile->issuer)
            names_permit(&permitted, hosts->v[i].text);
        else
            pki_list_add(&out->names, hosts->v[i].kind, slice_str(hosts->v[i].text));
    }
    names_constrain(out, &permitted);
    pki_list_fini(&permitted);
}

static void add_shared(const struct pki_list *shared, struct pki_template *issuer)
{
    for (size_t i = 0; i < shared->n; i++)
        pki_list_add_host(&issuer->names, slice_str(shared->v[i].text));
}

/* Fill in the certificate template from the profile, except for the validity period. */
static enum rc follow_profile(const char *name, const struct rules_profile *profile,
                              const struct pki_list *hosts, struct pki_template *out,
                              struct err *err)
{
    if (hosts->n == 0 && profile->usages & TO(PKI_SERVER_AUTH))
        return err_set(err, RC_INVALID,
                       "a certificate with the profile %s must list the hosts that clients use to "
                       "reach %s: add --host NAME --host ADDRESS",
                       profile->name, name);
    enum rc rc = profile->issuer ? check_member(name, hosts, err) : RC_OK;
    *out = (struct pki_template){.ca = profile->issuer, .path_limited = profile->issuer};
    out->usages =
        profile->usages | (profile->issuer ? TO(PKI_CERT_SIGN) : TO(PKI_DIGITAL_SIGNATURE));
    if (!profile->nameless)
        pki_list_add(&out->subject, PKI_COMMON_NAME, slice_str(name));
    /* A member's intermediate CA needs a subject that differs from that of the certificates it
     * signs, so add an organization. */
    if (profile->issuer)
        pki_list_add(&out->subject, PKI_ORGANIZATION, SLICE_LIT("issuer of a member"));
    add_hosts(profile, hosts, out);
    return rc;
}

static enum rc read_hosts(const struct issue_request *r, struct pki_list *out, struct err *err)
{
    enum rc rc = names_check(r->name, err);
    for (size_t i = 0; i < r->host_count && rc == RC_OK; i++) {
        pki_list_add_host(out, slice_str(r->hosts[i]));
        rc = check_host(&out->v[i], err);
    }
    return rc;
}

/* Limit a member's intermediate CA to its exact host names. A permitted domain also permits its
 * subdomains (RFC 5280 4.2.1.10), so exclude ".domain". In OpenSSL and in Go, the leading dot
 * matches only the subdomains. */
static void exclude_subdomains(struct pki_template *issuer)
{
    for (size_t i = 0; i < issuer->permitted.n; i++) {
        const struct pki_item *host = &issuer->permitted.v[i];
        AUTO(mem_free_at) char *below = mem_printf(".%s", host->text);
        if (host->kind == PKI_DNS && strcmp(host->text, "localhost") != 0)
            pki_list_add(&issuer->excluded, PKI_DNS, slice_str(below));
    }
}

static const struct ca *signer(const struct ca_dir *a, const struct rules_profile *profile)
{
    return ca_signer(a, profile->issuer ? CA_ROLE_MEMBERS : CA_ROLE_TLS);
}

/* Set the validity period. It ends no later than the CA's, because a certificate is not trusted
 * after its CA has expired. */
static enum rc set_life(const struct ca_dir *a, const struct rules_profile *profile,
                        struct pki_life *out, struct err *err)
{
    const struct ca *by = signer(a, profile);
    if (!by)
        return err_set(err, RC_NOT_FOUND,
                       "%s has no CA for members yet: run `moat pki init --dir %s` to add one",
                       a->dir, a->dir);
    int64_t end_s = by->until_s;
    char day[EVENT_TIME_LEN + 1];
    event_time(end_s, day);
    if (end_s <= a->now_s)
        return err_set(
            err, RC_INVALID,
            "the CA expired on %.10s, so certificates that it issues would not be trusted", day);
    int64_t until_s = a->now_s + profile->life_s;
    *out = (struct pki_life){a->now_s - CA_BACKDATE_S, until_s < end_s ? until_s : end_s};
    return RC_OK;
}

/* Make sure that a renewed intermediate CA has a later notBefore than the previous one, because a
 * member rejects it otherwise (pki/trust/issuer.h). If necessary, set notBefore to one second after
 * the previous value. Certificates are backdated, so the new value is not in the future. */
static void start_after_previous(const struct ca_dir *a, const char *name, struct pki_template *t)
{
    AUTO(pki_template_fini) struct pki_template old = {0};
    if (t->ca && issue_read_template(ca_find(a, name), &old) && old.life.from_s >= t->life.from_s &&
        old.life.from_s < a->now_s)
        t->life.from_s = old.life.from_s + 1;
}

/* ---- Signing ---- */

/* Verify the new certificate against the CA's chain, as a TLS peer would. */
static enum rc verify_new_cert(const struct ca *by, const struct pki_cert *cert,
                               const struct pki_template *t, int64_t now_s, struct err *err)
{
    struct err why = {0};
    enum rc rc = pki_chain_verify(&by->chain, cert, t->ca ? 0 : t->usages, now_s, &why);
    return rc == RC_OK ? RC_OK
                       : err_set(err, rc, "the new certificate would not be trusted: %s", why.text);
}

static enum rc check_key(const struct ca_dir *a, const struct ca_key *k, struct err *err)
{
    if (k && k->revoked)
        return err_set(err, RC_INVALID,
                       "the key %.8s was revoked: enrol the machine again with `moat invite`",
                       k->hash);
    if (k && ca_key_is_unconfirmed(a, k))
        return err_set(
            err, RC_INVALID,
            "another copy of the old CA has enrolled this key of %s. If you know the machine, find "
            "its ID with `moat pki list`, and run: moat pki renew --all --keep ID",
            k->name);
    return RC_OK;
}

static enum rc sign(const struct ca_dir *a, const struct ca *by, const struct pki_template *t,
                    const struct pki_key *key, struct pki_cert **out, struct err *err)
{
    struct pki_cert *cert = NULL;
    enum rc rc = check_key(a, ca_key_of(a, key), err);
    if (rc == RC_OK)
        rc = pki_cert_issue(t, key, &(struct pki_issuer){by->chain.v[0], by->key}, &cert, err);
    if (rc == RC_OK)
        rc = verify_new_cert(by, cert, t, a->now_s, err);
    if (rc == RC_OK)
        *out = cert;
    else
        pki_cert_free(cert);
    return rc;
}

/* Report which name violates the CA's name constraints, by signing a trial certificate for each
 * name. If all names pass, report the common name: verifiers treat it as a host name when there is
 * no DNS name. */
static enum rc explain(const struct ca_dir *a, const struct ca *by, const struct pki_template *t,
                       const struct pki_key *key, struct err *err)
{
    const char *culprit = pki_list_find(&t->subject, PKI_COMMON_NAME);
    struct pki_list limits[2] = {{0}};
    AUTO(buf_fini) struct buf permitted = {0};
    for (size_t i = 0; i < t->names.n; i++) {
        struct pki_template one = *t;
        struct pki_cert *cert = NULL;
        one.subject = (struct pki_list){0};
        one.names = (struct pki_list){&t->names.v[i], 1};
        if (sign(a, by, &one, key, &cert, NULL) == RC_PERMISSION) {
            culprit = one.names.v[0].text;
            break;
        }
        pki_cert_free(cert);
    }
    names_limits(&by->chain, &limits[0], &limits[1]);
    for (size_t i = 0; i < limits[0].n; i++)
        buf_printf(&permitted, "%s%s", i ? ", " : "", limits[0].v[i].text);
    pki_list_fini(&limits[0]);
    pki_list_fini(&limits[1]);
    return err_set(
        err, RC_PERMISSION,
        "this CA may not issue a certificate for \"%s\": its name constraints permit %.*s", culprit,
        (int)permitted.n, (const char *)permitted.p);
}

static enum rc sign_or_explain(const struct ca_dir *a, const struct ca *by,
                               const struct pki_template *t, const struct pki_key *key,
                               struct pki_cert **out, struct err *err)
{
    struct err why = {0};
    enum rc rc = sign(a, by, t, key, out, &why);
    if (rc == RC_PERMISSION)
        return explain(a, by, t, key, err);
    return rc == RC_OK ? RC_OK : err_set(err, rc, "%s", why.text);
}

/* Before creating a member's intermediate CA, sign a trial certificate for the member's hosts, to
 * check that the parent CA's name constraints permit them. */
static enum rc try_issuer(const struct ca_dir *a, const char *name,
                          const struct rules_profile *profile, const struct pki_list *hosts,
                          const struct pki_key *key, struct err *err)
{
    struct rules_profile plain = *profile;
    struct pki_template t = {0};
    struct pki_cert *cert = NULL;
    plain.issuer = false;
    enum rc rc = follow_profile(name, &plain, hosts, &t, err);
    if (rc == RC_OK)
        rc = set_life(a, profile, &t.life, err);
    if (rc == RC_OK)
        rc = sign_or_explain(a, signer(a, profile), &t, key, &cert, err);
    pki_template_fini(&t);
    pki_cert_free(cert);
    return rc;
}

enum rc issue_check_room(const struct ca_dir *a, struct err *err)
{
    return a->record.bytes <= ISSUE_BYTES_MAX
               ? RC_OK
               : err_set(err, RC_LIMIT,
                         "%s is larger than %u MiB: create a new CA in another directory to issue "
                         "more certificates; this CA can still revoke certificates",
                         a->record.path, ISSUE_BYTES_MAX >> 20);
}

/* Save the new private key, if there is one, then add the certificate to the CA's record file. */
static enum rc record_certificate(struct ca_dir *a, const char *name,
                                  const struct rules_profile *profile, const struct pki_cert *cert,
                                  const struct pki_key *key, struct err *err)
{
    AUTO(mem_free_at) char *dir = ca_path(a, "issued/%s", name);
    AUTO(mem_free_at) char *next = ca_path(a, CA_NEXT_KEY_PATH, name);
    AUTO(secret_buf_fini) struct buf secret = {0};
    AUTO(buf_fini) struct buf pem = {0};
    char serial[EVENT_SERIAL_LEN + 1];
    struct pki_template t = {0};
    enum rc rc = pki_cert_template(cert, &t, err);
    event_serial(slice_of(t.serial, t.serial_n), serial);
    pki_cert_write(cert, &pem);
    buf_append_u8(&pem, '\0');
    bool has_files = key || strcmp(profile->name, RULES_INVITATION) != 0;
    if (rc == RC_OK && has_files)
        rc = atomic_file_make_dir(dir, err);
    if (rc == RC_OK)
        rc = issue_check_room(a, err);
    if (rc == RC_OK && has_files && !ca_is_writable_dir(dir))
        rc = err_set(err, RC_IO,
                     "cannot write to %s: if the directory now belongs to another user, move the "
                     "directory elsewhere",
                     dir);
    if (rc == RC_OK && key) {
        pki_key_write_pkcs8(key, &secret);
        rc = atomic_file_write(next, buf_slice(&secret), ATOMIC_FILE_SECRET, err);
    }
    struct event e = {.kind = EVENT_ISSUE,
                      .name = name,
                      .profile = profile->name,
                      .ca = signer(a, profile)->id,
                      .serial = serial,
                      .until_s = t.life.to_s,
                      .cert = (const char *)pem.p};
    if (rc == RC_OK)
        rc = ca_log_event(a, &e, err);
    pki_template_fini(&t);
    return rc;
}

/* ---- Issuing a certificate with a new key ---- */

/* Return RC_EXISTS if the name has a valid certificate that differs from the request, unless
 * r->replace is set. If that certificate matches the request, set *same and return RC_OK. */
static enum rc check_existing(const struct ca_dir *a, const struct issue_request *r,
                              const struct pki_template *t, bool *same, struct err *err)
{
    const struct issued *is = ca_find(a, r->name);
    AUTO(mem_free_at) char *key = ca_path(a, "issued/%s/key.pem", r->name);
    struct pki_template old = {0};
    char day[EVENT_TIME_LEN + 1];
    if (r->replace || !is || is->revoked_s || is->until_s <= a->now_s)
        return RC_OK;
    if (issue_read_template(is, &old))
        *same = strcmp(is->profile, r->profile) == 0 && old.usages == t->usages &&
                old.subject.n == t->subject.n && names_equal(&old.names, &t->names) &&
                names_equal(&old.permitted, &t->permitted) && access(key, F_OK) == 0;
    pki_template_fini(&old);
    event_time(is->until_s, day);
    return *same ? RC_OK
                 : err_set(err, RC_EXISTS,
                           "%s already has a certificate with the profile %s, valid until %.10s: "
                           "add --replace to replace it",
                           r->name, is->profile, day);
}

enum rc ca_issue(struct ca_dir *a, const struct issue_request *r, bool *made, struct err *err)
{
    const struct rules_profile *profile = NULL;
    struct pki_list hosts = {0};
    struct pki_template t = {0};
    struct pki_key *key = NULL;
    struct pki_cert *cert = NULL;
    bool same = false;
    *made = false;
    enum rc rc = rules_find(&a->rules, r->profile, &profile, err);
    if (rc != RC_OK)
        return rc;
    rc = read_hosts(r, &hosts, err);
    if (rc == RC_OK)
        rc = follow_profile(r->name, profile, &hosts, &t, err);
    if (rc == RC_OK)
        rc = check_existing(a, r, &t, &same, err);
    if (rc == RC_OK && !same) {
        rc = set_life(a, profile, &t.life, err);
        if (rc == RC_OK)
            rc = pki_key_new(a->rules.key.type, a->rules.key.bits, &key, err);
        if (rc == RC_OK && profile->issuer)
            rc = try_issuer(a, r->name, profile, &hosts, key, err);
        if (rc == RC_OK)
            rc = sign_or_explain(a, signer(a, profile), &t, key, &cert, err);
        if (rc == RC_OK)
            rc = record_certificate(a, r->name, profile, cert, key, err);
        *made = rc == RC_OK;
    }
    pki_cert_free(cert);
    pki_key_free(key);
    pki_template_fini(&t);
    pki_list_fini(&hosts);
    return rc;
}

/* ---- Issuing a certificate for a given public key ---- */

/* Rename key.pem to key.old if it differs from `key`, so that the new certificate is not stored
 * next to a key that does not match. */
static void put_other_key_aside(const struct ca_dir *a, const char *name, const struct pki_key *key)
{
    AUTO(mem_free_at) char *path = ca_path(a, "issued/%s/key.pem", name);
    AUTO(mem_free_at) char *aside = ca_path(a, "issued/%s/key.old", name);
    AUTO(secret_buf_fini) struct buf pem = {0};
    struct pki_key *old = NULL;
    if (atomic_file_read(path, &pem, NULL) == RC_OK &&
        pki_key_read(buf_slice(&pem), NULL, &old, NULL) == RC_OK && !pki_key_same(old, key))
        (void)rename(path, aside);
    pki_key_free(old);
}

enum rc ca_issue_for_key(struct ca_dir *a, const struct issue_request *r, const struct pki_key *key,
                         int64_t life_s, struct err *err)
{
    const struct rules_profile *found = NULL;
    enum rc rc = rules_find(&a->rules, r->profile, &found, err);
    if (rc != RC_OK)
        return rc;
    struct rules_profile profile = *found;
    struct pki_list hosts = {0};
    struct pki_template t = {0};
    struct pki_cert *cert = NULL;
    profile.life_s = life_s ? life_s : profile.life_s;
    rc = read_hosts(r, &hosts, err);
    if (rc == RC_OK)
        rc = follow_profile(r->name, &profile, &hosts, &t, err);
    exclude_subdomains(&t);
    add_shared(&r->shared, &t);
    if (rc == RC_OK)
        rc = set_life(a, &profile, &t.life, err);
    start_after_previous(a, r->name, &t);
    if (rc == RC_OK && profile.issuer)
        rc = try_issuer(a, r->name, &profile, &hosts, key, err);
    if (rc == RC_OK)
        rc = sign_or_explain(a, signer(a, &profile), &t, key, &cert, err);
    if (rc == RC_OK) {
        put_other_key_aside(a, r->name, key);
        rc = record_certificate(a, r->name, &profile, cert, NULL, err);
    }
    pki_cert_free(cert);
    pki_template_fini(&t);
    pki_list_fini(&hosts);
    return rc;
}

/* ---- Renewing ---- */

/* Parse the old certificate and extract its hosts. Set *exact if the certificate is a member's
 * intermediate CA whose name constraints exclude subdomains. */
static enum rc read_old(const struct issued *is, struct pki_cert **cert, struct pki_list *hosts,
                        bool *exact, struct err *err)
{
    struct pki_template t = {0};
    enum rc rc = pki_cert_read(slice_str(is->cert), cert, err);
    if (rc == RC_OK)
        rc = pki_cert_template(*cert, &t, err);
    for (size_t i = 0; i < t.excluded.n; i++)
        *exact = *exact || t.excluded.v[i].text[0] == '.';
    if (t.ca) {
        pki_member_hosts(&t, hosts);
    } else {
        *hosts = t.names;
        t.names = (struct pki_list){0};
    }
    pki_template_fini(&t);
    return rc;
}

enum rc ca_renew(struct ca_dir *a, const char *name, bool new_key, struct err *err)
{
    const struct issued *is = ca_renewable(a, ca_find(a, name));
    const struct rules_profile *profile = NULL;
    struct pki_cert *old = NULL;
    struct pki_cert *cert = NULL;
    struct pki_key *key = NULL;
    struct pki_list hosts = {0};
    struct pki_template t = {0};
    bool exact = false;
    if (!is)
        return err_set(err, RC_NOT_FOUND,
                       "no certificate was issued for %s: `moat pki list` shows all names", name);
    if (is->revoked_s)
        return err_set(err, RC_INVALID,
                       "the certificate of %s was revoked: issue a new certificate", name);
    enum rc rc = rules_find(&a->rules, is->profile, &profile, err);
    if (rc == RC_OK)
        rc = read_old(is, &old, &hosts, &exact, err);
    if (rc == RC_OK)
        rc = follow_profile(name, profile, &hosts, &t, err);
    AUTO(pki_template_fini) struct pki_template before = {0};
    if (t.ca && issue_read_template(is, &before))
        add_shared(&before.names, &t);
    if (exact)
        exclude_subdomains(&t);
    if (rc == RC_OK)
        rc = set_life(a, profile, &t.life, err);
    start_after_previous(a, name, &t);
    if (rc == RC_OK && new_key)
        rc = pki_key_new(a->rules.key.type, a->rules.key.bits, &key, err);
    else if (rc == RC_OK)
        key = pki_cert_key(old);
    if (rc == RC_OK)
        rc = sign(a, signer(a, profile), &t, key, &cert, err);
    if (rc == RC_OK)
        rc = record_certificate(a, name, profile, cert, new_key ? key : NULL, err);
    pki_template_fini(&t);
    pki_list_fini(&hosts);
    pki_cert_free(old);
    pki_cert_free(cert);
    pki_key_free(key);
    return rc;
}

enum rc ca_renew_names(struct ca_dir *a, const struct ca_renewal *r, const char *const *names,
                       size_t n, struct err *err)
{
    size_t failed = 0;
    for (size_t i = 0; i < n; i++) {
        const struct issued *is = ca_renewable(a, ca_find(a, names[i]));
        struct err why = {0};
        if (is && is->until_s > r->due_s)
            continue;
        bool renewed = ca_renew(a, names[i], r->new_key, &why) == RC_OK;
        r->report(r->arg, names[i], renewed ? NULL : &why);
        failed += !renewed;
    }
    enum rc rc = ca_finish(a, err);
    if (rc == RC_OK && failed > 0)
        rc = err_set(err, RC_INVALID, "%zu of %zu certificates could not be renewed", failed, n);
    return rc;
}

enum rc ca_renew_all(struct ca_dir *a, const struct ca_renewal *r, struct err *err)
{
    AUTO(mem_free_at) const char **names = mem_calloc(a->issued.n + 1, sizeof(*names));
    size_t n = 0;
    for (size_t i = 0; i < a->issued.n; i++) {
        const struct issued *is = a->issued.v[i].replaced ? NULL : ca_renewable(a, &a->issued.v[i]);
        if (is && is->key && is->key->note.adopted &&
            (ca_key_is_unconfirmed(a, is->key) || !ca_is_valid(a, is)))
            continue;
        if (is && is->name && !is->revoked_s && is->until_s <= r->due_s &&
            strcmp(is->profile, RULES_INVITATION) != 0)
            names[n++] = is->name;
    }
    return ca_renew_names(a, r, names, n, err);
}
