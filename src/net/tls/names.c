/* Extracts the user name and the host names from a certificate. */
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "net/tls/inner.h"
#include "net/tls/layer.h"

#include <openssl/x509v3.h>
#include <stdlib.h>

/* Append the subject's common name. If there are several, use the last one, as Go and etcd do. */
static void common_name(const X509 *x, struct buf *out)
{
    const X509_NAME *subject = X509_get_subject_name(x);
    unsigned char *text;
    int last = -1;
    int at = -1;
    while ((at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0)
        last = at;
    if (last < 0)
        return;
    const X509_NAME_ENTRY *entry = X509_NAME_get_entry(subject, last);
    int n = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry));
    if (n < 0)
        return;
    buf_append(out, text, (size_t)n);
    OPENSSL_free(text);
}

void names_user(const X509 *x, enum tls_user user, struct buf *out)
{
    static const int types[] = {
        [TLS_USER_URI] = GEN_URI, [TLS_USER_EMAIL] = GEN_EMAIL, [TLS_USER_DNS] = GEN_DNS};
    if (user == TLS_USER_CN) {
        common_name(x, out);
        return;
    }
    GENERAL_NAMES *names = X509_get_ext_d2i(x, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && out->n == 0; i++) {
        int type;
        const ASN1_STRING *s = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);
        if (type == types[user])
            buf_append(out, ASN1_STRING_get0_data(s), (size_t)ASN1_STRING_length(s));
    }
    GENERAL_NAMES_free(names);
}

static void add(char ***v, size_t *n, char *text)
{
    *v = mem_realloc(*v, (*n + 1) * sizeof(**v));
    (*v)[(*n)++] = text;
}

void tls_peer_sans(const struct tls_peer *peer, struct tls_sans *out)
{
    GENERAL_NAMES *names =
        peer->certificate ? X509_get_ext_d2i(peer->certificate, NID_subject_alt_name, NULL, NULL)
                          : NULL;
    *out = (struct tls_sans){0};
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        int type;
        char ip[IP_TEXT_MAX];
        const ASN1_STRING *s = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);
        if (type != GEN_DNS && type != GEN_IPADD)
            continue; /* the value need not be an ASN1_STRING */
        const unsigned char *p = ASN1_STRING_get0_data(s);
        int n = ASN1_STRING_length(s);
        if (type == GEN_DNS && strnlen((const char *)p, (size_t)n) == (size_t)n)
            add(&out->dns, &out->dns_n, mem_printf("%.*s", n, (const char *)p));
        else if (type == GEN_IPADD && ip_write(slice_of(p, (size_t)n), ip))
            add(&out->ip, &out->ip_n, mem_strdup(ip));
        else
            /* Malformed entry: add a placeholder that matches no host. */
            add(&out->dns, &out->dns_n, mem_strdup("*malformed*"));
    }
    GENERAL_NAMES_free(names);
}

void tls_sans_fini(struct tls_sans *sans)
{
    for (size_t i = 0; i < sans->dns_n; i++)
        free(sans->dns[i]);
    for (size_t i = 0; i < sans->ip_n; i++)
        free(sans->ip[i]);
    free(sans->dns);
    free(sans->ip);
    *sans = (struct tls_sans){0};
}
