/* cert_rules - diagnostic rules for the certificate chain that a TLS client or server presents. */
#ifndef MOAT_PKI_DOCTOR_CERT_RULES_H
#define MOAT_PKI_DOCTOR_CERT_RULES_H

#include "core/diag/pem_file.h"
#include "core/diag/rule.h"

/* Warn when a certificate expires within this many days and is also in the last quarter of its
 * lifetime. */
#define CERT_SOON_DAYS 30

struct doctor_chain {
    const char *where;     /* for the report: a file name, or "the server's certificate" */
    STACK_OF(X509) *chain; /* the leaf certificate, then any issuers sent with it; never empty */
    bool ca;               /* the first certificate is a CA, which is never presented alone */
    bool server;           /* true if a server presents the chain, false if a client does */
    const char *host;      /* the server's host name or IP address; see name_check */
    bool nameless;         /* the server is on a Unix socket, so names are not checked */
    int64_t now_s;
    X509_STORE *trusted; /* CAs to verify the chain against; NULL if unknown */
    /* the file that `trusted` came from; NULL for the system trust store */
    const struct pem_file *cacert;
    X509_STORE *system;         /* the system trust store; NULL if unknown */
    const struct pem_file *crl; /* revocation lists; NULL if there are none */
};

/* Check the chain and add the findings to out. Returns false if the peer has a reason to reject the
 * chain. */
bool doctor_check_chain(const struct doctor_chain *s, struct rule_report *out);

/* Return whether the CRL comes from the issuer of x. Issuers are compared by name; if the CA that
 * signed x is in `known`, that CA must also have signed the CRL. */
bool crl_covers(X509_CRL *crl, X509 *x, const STACK_OF(X509) *known);

#endif
