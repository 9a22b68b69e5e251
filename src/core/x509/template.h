/* template - what a certificate says, or what a request asks for, as plain data.
 *
 * {0} with some lists filled in is a whole template. Texts are UTF-8 without a zero in them. */
#ifndef MOAT_CORE_X509_TEMPLATE_H
#define MOAT_CORE_X509_TEMPLATE_H

#include "core/base/cc.h"
#include "core/base/slice.h"

/* Texts with a kind each. {0} is empty; the texts are its own. */
struct pki_list {
    struct pki_item {
        unsigned kind;
        char *text;
    } * v;
    size_t n;
};

/* A subject's. They stand in a certificate in this order, those of one kind together, as Go and so
 * etcd's tools have it; other attributes come last, each by itself. */
enum pki_attribute {
    PKI_COUNTRY,
    PKI_PROVINCE,
    PKI_LOCALITY,
    PKI_STREET,
    PKI_POSTAL_CODE,
    PKI_ORGANIZATION,
    PKI_UNIT,
    PKI_COMMON_NAME,
    PKI_SERIAL_NUMBER, /* a device's, not the certificate's */
    PKI_EMAIL_ADDRESS,
    PKI_OTHER_ATTRIBUTE, /* "OID=text", "OID#DER" for bits, else the OID alone (core/x509/extras.h)
                          */
    PKI_ATTRIBUTES
};

/* RFC 5280 4.2.1.6. In name constraints an address is a network: 10.0.0.0/8. */
enum pki_name { PKI_DNS, PKI_EMAIL, PKI_IP, PKI_URI };

enum pki_url { PKI_URL_OCSP, PKI_URL_ISSUER, PKI_URL_CRL };

/* RFC 5280 4.2.1.4: a policy's OID, followed by its qualifiers (a URL, or a text for users). */
enum pki_policy { PKI_POLICY, PKI_POLICY_STATEMENT, PKI_POLICY_NOTICE };

enum pki_criticality { PKI_NOT_CRITICAL, PKI_CRITICAL };

/* The first nine are the bits of RFC 5280 4.2.1.3, the others its extended usages. */
enum pki_usage {
    PKI_DIGITAL_SIGNATURE,
    PKI_CONTENT_COMMITMENT,
    PKI_KEY_ENCIPHERMENT,
    PKI_DATA_ENCIPHERMENT,
    PKI_KEY_AGREEMENT,
    PKI_CERT_SIGN,
    PKI_CRL_SIGN,
    PKI_ENCIPHER_ONLY,
    PKI_DECIPHER_ONLY,
    PKI_ANY_USAGE,
    PKI_SERVER_AUTH,
    PKI_CLIENT_AUTH,
    PKI_CODE_SIGNING,
    PKI_EMAIL_PROTECTION,
    PKI_IPSEC_END_SYSTEM,
    PKI_IPSEC_TUNNEL,
    PKI_IPSEC_USER,
    PKI_TIME_STAMPING,
    PKI_OCSP_SIGNING,
    PKI_MICROSOFT_SGC,
    PKI_NETSCAPE_SGC,
    PKI_USAGES
};

struct pki_life { /* seconds since 1970 */
    int64_t from_s;
    int64_t to_s; /* the last one */
};

#define PKI_SERIAL_MAX 20 /* bytes: RFC 5280 4.1.2.2 */

struct pki_template {
    struct pki_list subject;   /* enum pki_attribute */
    struct pki_list names;     /* enum pki_name: subject alternative names */
    struct pki_list permitted; /* enum pki_name: a CA's constraints on names below it */
    struct pki_list excluded;
    struct pki_list urls;     /* enum pki_url */
    struct pki_list policies; /* enum pki_policy; written, never read */
    /* enum pki_criticality, "OID=DER in base64". Each replaces the extension of that OID that the
     * other fields would make. Read from requests only, which list all their extensions here. */
    struct pki_list extensions;
    uint32_t usages; /* a set: TO(PKI_SERVER_AUTH) | … */
    bool ca;
    bool path_limited; /* a CA's: no more than path_len other CAs below it */
    unsigned path_len;
    bool ocsp_no_check; /* RFC 6960 4.2.2.2.1 */
    struct pki_life life;
    uint8_t serial[PKI_SERIAL_MAX];
    size_t serial_n; /* 0: 128 random bits */
};

void pki_list_add(struct pki_list *list, unsigned kind, struct slice text);
void pki_list_fini(struct pki_list *list);
const char *pki_list_find(const struct pki_list *list, unsigned kind); /* the first; or NULL */

/* Add a host to alternative names by what it looks like: an address, an e-mail address, a URI,
 * else a DNS name. */
void pki_list_add_host(struct pki_list *names, struct slice host);

void pki_template_fini(struct pki_template *t);

#endif
