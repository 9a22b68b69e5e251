/* server_cert - the certificate that a member presents to clients, signed directly by the members'
 * CA. BoringSSL and Java reject some name constraints of a member's issuer (core/x509/member.h).
 *
 * The certificate is derived from the issuer. It has the issuer's name, hosts and key, so the CA
 * can renew it without asking the member, and it is valid only for servers. There is one for each
 * year of the issuer's life, counted from 0. Its serial number is the issuer's followed by that
 * year, so every copy of the CA directory can revoke it together with the issuer.
 *
 * It also has the issuer's alternative names, which all members share. As a name constraint, such a
 * name would also permit the other members' hosts below it, or exclude the member's own host. */
#ifndef MOAT_CORE_X509_SERVER_CERT_H
#define MOAT_CORE_X509_SERVER_CERT_H

#include "core/x509/chain.h"

#define PKI_SERVER_CERT_FILE       "server-cert.pem"
#define PKI_SERVER_CERT_LIFE_S     (825 * 86400L) /* Apple's clients accept no longer period */
#define PKI_SERVER_CERTS_BYTES_MAX (256u << 10)   /* of all that are published in one cluster */

/* Return the year whose certificate should be in use at a time. */
int pki_server_cert_year(const struct pki_cert *issuer, int64_t at_s);
struct pki_serial pki_server_cert_serial(const struct pki_cert *issuer, int year);

/* Append the certificate that should be in use now to out, as PEM. */
MUST_USE enum rc pki_server_cert_issue(const struct pki_cert *issuer, const struct pki_issuer *ca,
                                       int64_t now_s, struct buf *out, struct err *err);

/* A search for an issuer's newest server certificate that is valid and signed by one of `cas`. */
struct pki_server_cert_search {
    const struct pki_cert *issuer;
    const struct pki_chain *cas;
    int64_t now_s;
    struct buf pem; /* the best one so far, or empty; the caller frees it */
    int year;
};

/* Continue the search in an untrusted PEM text. Returns true if it has a better certificate. */
bool pki_server_cert_search(struct pki_server_cert_search *s, struct slice pem);
/* Return true if the search has found a certificate that is not due for renewal. */
bool pki_server_cert_is_current(const struct pki_server_cert_search *s);

#endif
