#include "pki/doctor/name.h"

#include "core/base/ip.h"
#include "core/crypto/x509.h"

#include <openssl/x509v3.h>
#include <stdio.h>

/* Return true if a wildcard looks as if it should match the host, although it does not. For
 * example, *.example.org nearly matches a.b.example.org (too many labels) and example.org (too
 * few). */
static bool wildcard_nearly_matches(struct slice pattern, struct slice host)
{
    const uint8_t *star = memchr(pattern.p, '*', pattern.n);
    if (!star)
        return false;
    struct slice rest = slice_skip(pattern, (size_t)(star - pattern.p) + 1);
    if (rest.n > 1 && slice_eq_fold(slice_skip(rest, 1), host))
        return true;
    return rest.n > 0 && host.n > rest.n && slice_eq_fold(slice_skip(host, host.n - rest.n), rest);
}

/* Classify why one subjectAltName entry does not match the host. Called only if no entry matches,
 * or if host is NULL. */
static enum name_verdict classify_mismatch(const GENERAL_NAME *name, const char *host)
{
    char text[256];
    if (name->type == GEN_IPADD)
        return NAME_OTHER;
    if (name->type != GEN_DNS)
        return NAME_ABSENT;
    struct slice dns = slice_of(ASN1_STRING_get0_data(name->d.dNSName),
                                (size_t)ASN1_STRING_length(name->d.dNSName));
    snprintf(text, sizeof(text), "%.*s", (int)dns.n, (const char *)dns.p);
    if (ip_is_address(text) && (!host || slice_eq_fold(dns, slice_str(host))))
        return NAME_AS_TEXT;
    return host && wildcard_nearly_matches(dns, slice_str(host)) ? NAME_WILDCARD : NAME_OTHER;
}

enum name_verdict name_check(X509 *x, const char *host)
{
    char text[256];
    enum name_verdict verdict = NAME_ABSENT;
    if (host) {
        size_t n = strlen(host);
        n -= n > 1 && host[n - 1] == '.'; /* names in certificates have no trailing dot */
        snprintf(text, sizeof(text), "%.*s", (int)n, *host ? host : "localhost");
        if (!*host)
            snprintf(text, sizeof(text), "localhost");
        if (x509_is_for(x, text))
            return NAME_MATCHES;
        host = text;
    }
    GENERAL_NAMES *names = X509_get_ext_d2i(x, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        enum name_verdict v = classify_mismatch(sk_GENERAL_NAME_value(names, i), host);
        if (verdict == NAME_ABSENT || v == NAME_AS_TEXT ||
            (v == NAME_WILDCARD && verdict == NAME_OTHER))
            verdict = v;
    }
    GENERAL_NAMES_free(names);
    return !host && verdict == NAME_OTHER ? NAME_MATCHES : verdict;
}

void name_list(X509 *x, char *out, size_t max)
{
    size_t n = 0;
    GENERAL_NAMES *names = X509_get_ext_d2i(x, NID_subject_alt_name, NULL, NULL);
    *out = '\0';
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && n < max; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        const char *comma = n > 0 ? ", " : "";
        char address[IP_TEXT_MAX];
        if (name->type == GEN_DNS) {
            n += (size_t)snprintf(out + n, max - n, "%sDNS:%.*s", comma,
                                  ASN1_STRING_length(name->d.dNSName),
                                  (const char *)ASN1_STRING_get0_data(name->d.dNSName));
        } else if (name->type == GEN_IPADD) {
            if (ip_write(slice_of(ASN1_STRING_get0_data(name->d.iPAddress),
                                  (size_t)ASN1_STRING_length(name->d.iPAddress)),
                         address))
                n += (size_t)snprintf(out + n, max - n, "%sIP:%s", comma, address);
        }
    }
    GENERAL_NAMES_free(names);
}
