#include "core/x509/member.h"

#include <string.h>

#define BACKDATE_S 300 /* start the validity this much earlier, to allow for slow clocks */

void pki_member_hosts(const struct pki_template *issuer, struct pki_list *out)
{
    for (size_t i = 0; i < issuer->permitted.n; i++) {
        const struct pki_item *host = &issuer->permitted.v[i];
        size_t n = host->kind == PKI_IP ? strcspn(host->text, "/") : strlen(host->text);
        pki_list_add(out, host->kind, slice_of(host->text, n));
    }
}

enum rc pki_member_issue(const struct pki_issuer *by, const struct pki_key *key, int64_t now_s,
                         struct pki_cert **out, struct err *err)
{
    struct pki_template issuer = {0};
    struct pki_template t = {.usages = TO(PKI_DIGITAL_SIGNATURE) | TO(PKI_SERVER_AUTH) |
                                       TO(PKI_CLIENT_AUTH)};
    enum rc rc = pki_cert_template(by->cert, &issuer, err);
    const char *name = pki_list_find(&issuer.subject, PKI_COMMON_NAME);
    name = name ? name : "";
    int64_t end_s = issuer.life.to_s;
    if (rc == RC_OK && (!issuer.ca || !*name || issuer.permitted.n == 0))
        rc = err_set(err, RC_INVALID,
                     "the certificate is not a member's issuer certificate, which must be a CA "
                     "with a common name and name constraints");
    else if (rc == RC_OK && end_s <= now_s)
        rc = err_set(err, RC_INVALID,
                     "the issuer certificate has expired, so certificates that it signs would not "
                     "be trusted");
    if (now_s < issuer.life.from_s)
        /* The issuer's certificate is not valid yet. Assume that the local clock is behind, and use
         * the certificate's start time as the current time. */
        now_s = issuer.life.from_s;
    if (rc == RC_OK) {
        pki_list_add(&t.subject, PKI_COMMON_NAME, slice_str(name));
        pki_member_hosts(&issuer, &t.names);
        t.life.from_s = now_s - BACKDATE_S;
        if (t.life.from_s < issuer.life.from_s)
            t.life.from_s = issuer.life.from_s;
        t.life.to_s = end_s - now_s < PKI_MEMBER_LIFE_S ? end_s : now_s + PKI_MEMBER_LIFE_S;
        rc = pki_cert_issue(&t, key, by, out, err);
    }
    pki_template_fini(&issuer);
    pki_template_fini(&t);
    return rc;
}

/* Renewal is due after two thirds of the lifetime, minus a random jitter. The jitter comes from the
 * serial number, which is random. */
int64_t pki_member_due_s(const struct pki_template *t)
{
    int64_t life_s = t->life.to_s - t->life.from_s;
    int64_t chance = t->serial_n ? t->serial[t->serial_n - 1] : 0;
    return t->life.from_s + life_s * 2 / 3 - life_s * chance / (12L * 256);
}
