#include "pki/ca/lint.h"

#include <inttypes.h>
#include <stdio.h>

#define DAY_S 86400

static void set_subject_name(const struct pki_template *t, struct rule_values *w)
{
    const char *name = pki_list_find(&t->subject, PKI_COMMON_NAME);
    snprintf(w->who, sizeof(w->who), "%s",
             name         ? name
             : t->names.n ? t->names.v[0].text
                          : "nobody");
}

static bool has_no_host(const void *subject, struct rule_values *w)
{
    const struct pki_template *t = subject;
    set_subject_name(t, w);
    return t->usages & TO(PKI_SERVER_AUTH) && !pki_list_find(&t->names, PKI_DNS) &&
           !pki_list_find(&t->names, PKI_IP);
}

static bool is_ca(const void *subject, struct rule_values *w)
{
    const struct pki_template *t = subject;
    set_subject_name(t, w);
    return t->ca;
}

static bool is_for_all(const void *subject, struct rule_values *w)
{
    const struct pki_template *t = subject;
    set_subject_name(t, w);
    return t->usages & TO(PKI_ANY_USAGE) || t->usages < TO(PKI_ANY_USAGE);
}

static bool lives_long(const void *subject, struct rule_values *w)
{
    const struct pki_template *t = subject;
    int64_t days = (t->life.to_s - t->life.from_s) / DAY_S;
    set_subject_name(t, w);
    snprintf(w->got, sizeof(w->got), "%" PRId64, days);
    return days > LINT_DAYS_MAX;
}

static const struct diag_rule rules[] = {
    {"lint-host", has_no_host, "the server certificate of {who} lists no host in subjectAltName",
     "clients look for the host only in subjectAltName, not in the common name (RFC 6125 6.4.4)",
     "reissue the certificate with the hosts that clients connect to (--host)", 1},
    {"lint-ca", is_ca, "the certificate of {who} is a CA certificate",
     "a machine or user certificate should not be a CA: a stolen key could be used to impersonate "
     "anyone",
     "reissue the certificate with basicConstraints = CA:FALSE", 1, .warning = true},
    {"lint-usage", is_for_all, "the certificate of {who} is valid for every purpose",
     "a client certificate should not be usable to impersonate a server",
     "reissue the certificate with extendedKeyUsage = serverAuth, clientAuth or both", 1,
     .warning = true},
    {"lint-life", lives_long, "the certificate of {who} is valid for {got} days",
     "a stolen key can be used until its certificate expires, and some programs reject lifetimes "
     "over 825 days",
     "reissue the certificate for a year or less, and renew it before it expires", 1,
     .warning = true},
};

void lint_certificate(const struct pki_template *t, const char *where, struct rule_report *out)
{
    (void)rule_apply(rules, ARRAY_LEN(rules), 1, t, where, out);
}
