/* template - the contents of a certificate or of a certificate request, as plain data.
 *
 * A zeroed struct with some lists filled in is a valid template. Strings are UTF-8 without NUL
 * bytes. */
#ifndef MOAT_CORE_X509_TEMPLATE_H
#define MOAT_CORE_X509_TEMPLATE_H

#include "core/base/cc.h"
#include "core/base/slice.h"

/* A list of strings, each tagged with a kind. The list owns the strings. {0} is an empty list. */
struct pki_list {
    struct pki_item {
        unsigned kind;
        char *text;
    } * v;
    size_t n;
};

/* The attributes of a subject name. They are encoded in this order, with the values of one kind
 * grouped together, as in Go and etcd's tools. Other attributes come last, and are not grouped. */
enum pki_attribute {
    PKI_COUNTRY,
    PKI_PROVINCE,
    PKI_LOCALITY,
    PKI_STREET,
    PKI_POSTAL_CODE,
    PKI_ORGANIZATION,
    PKI_UNIT,
    PKI_COMMON_NAME,
    PKI_SERIAL_NUMBER, /* a device's serial number, not the certificate's */
    PKI_EMAIL_ADDRESS,
    /* any other attribute, as "OID=text", "OID#DER" (bit string) or "OID"; see extras.h */
    PKI_OTHER_ATTRIBUTE,
    PKI_ATTRIBUTES
};

/* Types of subject alternative name (RFC 5280 4.2.1.6). In name constraints, PKI_IP is a network
 * such as 10.0.0.0/8. */
enum pki_name { PKI_DNS, PKI_EMAIL, PKI_IP, PKI_URI };

enum pki_url { PKI_URL_OCSP, PKI_URL_ISSUER, PKI_URL_CRL };

/* Items of a certificate policy (RFC 5280 4.2.1.4): its OID, followed by qualifiers, each of which
 * is a URL or a user notice. */
enum pki_policy { PKI_POLICY, PKI_POLICY_STATEMENT, PKI_POLICY_NOTICE };

enum pki_criticality { PKI_NOT_CRITICAL, PKI_CRITICAL };

/* The first nine values are the key usage bits (RFC 5280 4.2.1.3). The rest are extended key
 * usages. */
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

struct pki_life { /* a validity period, in Unix time */
    int64_t from_s;
    int64_t to_s; /* the last second of validity */
};

#define PKI_SERIAL_MAX 20 /* maximum bytes of a serial number (RFC 5280 4.1.2.2) */

struct pki_template {
    struct pki_list subject;   /* subject attributes; kinds from enum pki_attribute */
    struct pki_list names;     /* subject alternative names; kinds from enum pki_name */
    struct pki_list permitted; /* a CA's name constraints; kinds from enum pki_name */
    struct pki_list excluded;
    struct pki_list urls;     /* OCSP, issuer and CRL URLs; kinds from enum pki_url */
    struct pki_list policies; /* certificate policies (enum pki_policy); not filled in by parsing */
    /* Raw extensions, each as "OID=DER in base64" with a kind from enum pki_criticality. A raw
     * extension overrides any extension with the same OID that the template's other fields would
     * produce. Parsing a certificate request fills this list with all its extensions; parsing a
     * certificate leaves the list empty. */
    struct pki_list extensions;
    uint32_t usages; /* a bit set, such as TO(PKI_SERVER_AUTH) */
    bool ca;
    bool path_limited; /* for a CA: at most path_len CAs may be below it */
    unsigned path_len;
    bool ocsp_no_check; /* add the OCSP No Check extension (RFC 6960 4.2.2.2.1) */
    struct pki_life life;
    uint8_t serial[PKI_SERIAL_MAX];
    size_t serial_n; /* 0 selects a random 128-bit serial number */
};

void pki_list_add(struct pki_list *list, unsigned kind, struct slice text);
void pki_list_fini(struct pki_list *list);
/* Return the first string of this kind, or NULL. */
const char *pki_list_find(const struct pki_list *list, unsigned kind);
bool pki_list_contains(const struct pki_list *list, const char *text);

/* Add a subject alternative name. Its type is detected from the text: IP address, email address,
 * URI, or otherwise DNS name. */
void pki_list_add_host(struct pki_list *names, struct slice host);

void pki_template_fini(struct pki_template *t);

#endif
