#include "pki/doctor/issued.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "pki/ca/lint.h"
#include "pki/doctor/tls.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

/* Return true for the intermediate CA of a cluster member (core/x509/member.h). Being a CA is no
 * risk for such a certificate, because name constraints limit it to the member's hosts. */
static bool is_member_s(const struct pki_template *t)
{
    return t->ca && t->permitted.n > 0 && t->usages & TO(PKI_SERVER_AUTH);
}

/* Check a certificate with the rules of `moat doctor tls` and with the CA's lint rules. `others`
 * holds the paths of the key, the CA file and the CRL. Each may be NULL or name a missing file. */
static void lint(const struct doctor_lint *l, const char *cert_path, const char *const others[3],
                 struct rule_report *out)
{
    static const enum file_role roles[] = {ROLE_KEY, ROLE_CACERT, ROLE_CRL};
    const struct pem_file *known[ARRAY_LEN(roles)] = {0};
    struct pem_file files[ARRAY_LEN(roles)] = {0};
    struct pem_file cert = {0};
    struct pki_template t = {0};
    struct pki_cert *read = NULL;
    AUTO(buf_fini) struct buf pem = {0};
    pem_file_read(&cert, cert_path, ROLE_CERT);
    for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
        if (others[i])
            pem_file_read(&files[i], others[i], roles[i]);
        known[i] = others[i] && files[i].error != ENOENT ? &files[i] : NULL;
    }
    if (atomic_file_read(cert_path, &pem, NULL) == RC_OK &&
        pki_cert_read(buf_slice(&pem), &read, NULL) == RC_OK &&
        pki_cert_template(read, &t, NULL) == RC_OK && !is_member_s(&t))
        lint_certificate(&t, cert_path, out);
    const struct doctor_case c = {.cert = &cert,
                                  .key = known[0],
                                  .cacert = known[1],
                                  .crl = known[2],
                                  .ca = is_member_s(&t),
                                  .server = t.usages & TO(PKI_SERVER_AUTH),
                                  .now_s = l->now_s};
    doctor_examine_tls(&c, out);
    pem_file_fini(&cert);
    for (size_t i = 0; i < ARRAY_LEN(roles); i++)
        pem_file_fini(&files[i]);
    pki_template_fini(&t);
    pki_cert_free(read);
}

/* For a certificate that this CA directory issued, replace the rule's general advice with the `moat
 * pki` command that fixes the finding. */
static void suggest_command(const struct doctor_lint *l, const struct issued *i,
                            struct rule_finding *f)
{
    static const struct {
        const char *rule;
        const char *first; /* what to do before the command */
        const char *flags; /* flags for `moat pki renew`; NULL selects `moat pki crl` */
    } fixes[] = {
        {"cert-expired", "", ""},
        {"cert-soon", "", ""},
        {"cert-weak-key", "choose a stronger key in policy.yaml, then run: ", " --new-key"},
        {"pair-mismatch", "", " --new-key"},
        {"lint-life", "set the profile's life to 365d or less in policy.yaml, then run: ", ""},
        {"crl-expired", "", NULL},
    };
    size_t k = 0;
    while (k < ARRAY_LEN(fixes) && strcmp(fixes[k].rule, f->rule->id) != 0)
        k++;
    if (k == ARRAY_LEN(fixes))
        return;
    const struct ca *ca = ca_signer(l->ca, ca_issuer_of(l->ca, i)->role);
    bool expiry = fixes[k].flags && !*fixes[k].flags && !*fixes[k].first;
    struct buf fix = {0};
    if (expiry && ca && ca->until_s <= i->until_s)
        buf_append_str(&fix, "the CA expires no later than this certificate: replace the CA "
                             "(`moat pki rotate-ca`), then run: ");
    if (fixes[k].flags)
        buf_printf(&fix, "%smoat pki renew %s%s", fixes[k].first, i->name, fixes[k].flags);
    else
        buf_append_str(&fix, "moat pki crl");
    if (l->dir_flag) {
        buf_append_str(&fix, " --dir ");
        rule_append_shell_word(&fix, l->dir_flag);
    }
    buf_append_u8(&fix, '\0');
    free(f->fix);
    f->fix = (char *)fix.p;
}

/* Return the CA directory's entry for the certificate in the file `path`. Returns NULL if this
 * directory did not issue the certificate or cannot renew it. */
static const struct issued *find_own(const struct doctor_lint *l, const char *path)
{
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_cert *cert = NULL;
    char serial[EVENT_SERIAL_LEN + 1];
    if (atomic_file_read(path, &pem, NULL) != RC_OK ||
        pki_cert_read(buf_slice(&pem), &cert, NULL) != RC_OK)
        return NULL;
    struct slice number = pki_cert_serial(cert);
    event_serial(number.n <= PKI_SERIAL_MAX ? number : (struct slice){0}, serial);
    pki_cert_free(cert);
    for (size_t i = 0; i < l->ca->issued.n; i++) {
        const struct issued *is = &l->ca->issued.v[i];
        if (is->name && !is->revoked_s && strcmp(is->serial, serial) == 0)
            return is;
    }
    return NULL;
}

void doctor_lint_file(const struct doctor_lint *l, const char *path, struct rule_report *out)
{
    static const char *const no_others[3];
    const struct issued *own = l->ca->cas_n > 0 ? find_own(l, path) : NULL;
    lint(l, path, no_others, out);
    for (size_t i = 0; own && i < out->n; i++)
        suggest_command(l, own, &out->v[i]);
}

/* Check the files in issued/NAME/. If they were moved to the machine that uses them, they are
 * skipped and must be checked on that machine. */
static void lint_issued(const struct doctor_lint *l, const struct issued *i,
                        struct rule_report *out)
{
    AUTO(mem_free_at) char *cert = ca_path(l->ca, "issued/%s/cert.pem", i->name);
    AUTO(mem_free_at) char *key = ca_path(l->ca, "issued/%s/key.pem", i->name);
    const struct ca_names *names = &ca_names[ca_issuer_of(l->ca, i)->role];
    AUTO(mem_free_at) char *ca = ca_path(l->ca, "issued/%s/%s", i->name, names->trusted);
    AUTO(mem_free_at) char *crl = ca_path(l->ca, "%s", names->revoked);
    size_t first = out->n;
    if (access(cert, F_OK) == 0)
        lint(l, cert, (const char *const[]){key, ca, crl}, out);
    for (size_t k = first; k < out->n; k++)
        suggest_command(l, i, &out->v[k]);
}

void doctor_lint_issued(const struct doctor_lint *l, const char *name, struct rule_report *out)
{
    for (size_t i = 0; i < l->ca->issued.n; i++) {
        const struct issued *is = &l->ca->issued.v[i];
        if (is->name && !is->replaced && !is->revoked_s && (!name || strcmp(name, is->name) == 0))
            lint_issued(l, is, out);
    }
}
