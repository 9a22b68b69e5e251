/* server_cert - the certificate that a member presents to clients. The members' CA signs it
 * directly, because BoringSSL and Java reject some name constraints of a member's issuer
 * certificate (core/x509/member.h).
 *
 * The server certificate is derived from the issuer certificate. It has the same name, hosts and
 * key, so the CA can renew it without asking the member. It is valid only for server
 * authentication. There is one server certificate for each year of the issuer's validity, counted
 * from 0. The serial number is the issuer's serial number followed by that year, so every copy of
 * the CA directory can revoke the server certificates together with the issuer.
 *
 * The server certificate also has the issuer's alternative names, which all members share. These
 * names cannot be name constraints: such a constraint would either permit the other members' hosts
 * below the name, or exclude the member's own host. */
#ifndef MOAT_CORE_X509_SERVER_CERT_H
#define MOAT_CORE_X509_SERVER_CERT_H

#include "core/x509/chain.h"

#define PKI_SERVER_CERT_FILE "server-cert.pem"
/* the longest validity that Apple's clients accept */
#define PKI_SERVER_CERT_LIFE_S (825 * 86400L)
/* maximum total size of the server certificates published in one cluster */
#define PKI_SERVER_CERTS_BYTES_MAX (256u << 10)

/* Return the year number of the server certificate that should be in use at the time at_s. */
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
    struct buf pem; /* the best certificate so far, or empty; the caller frees it */
    int year;
};

/* Search an untrusted PEM text. Returns true if the text has a valid certificate that is newer than
 * s->pem, which is then replaced. */
bool pki_server_cert_search(struct pki_server_cert_search *s, struct slice pem);
/* Return true if the search has found a certificate that is not due for renewal. */
bool pki_server_cert_is_current(const struct pki_server_cert_search *s);

#endif
