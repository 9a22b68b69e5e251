/* cert_rules - what can be wrong with a certificate that one side of a connection shows the other,
 * and with its issuers. */
#ifndef MOAT_PKI_DOCTOR_CERT_RULES_H
#define MOAT_PKI_DOCTOR_CERT_RULES_H

#include "core/diag/pem_file.h"
#include "core/diag/rule.h"

#define CERT_SOON_DAYS                                                                             \
    30 /* a warning so long before the end, or in the last quarter of its life                     \
        */

struct doctor_chain {
    const char *where;     /* its file, or "the server's certificate" */
    STACK_OF(X509) *chain; /* the own one, then what comes with it; at least one */
    bool ca;               /* it issues others, and nobody shows it alone */
    bool server;           /* a server shows it; else a client */
    const char *host;      /* the server's, as in name_check */
    bool nameless;         /* a server on a Unix socket, for which names do not matter */
    int64_t now_s;
    X509_STORE *trusted;           /* the issuers to check it against; NULL: not known */
    const struct pem_file *cacert; /* the file of these; NULL: they are the system's */
    X509_STORE *system;            /* whom the system trusts; NULL: not known */
    const struct pem_file *crl;    /* NULL: none */
};

/* False: the other side has a reason to refuse it. */
bool doctor_check_chain(const struct doctor_chain *s, struct rule_report *out);

/* Is the list the issuer's of x? Of several CAs of one name it is the one that signed it, if that
 * is among known. */
bool crl_covers(X509_CRL *crl, X509 *x, const STACK_OF(X509) *known);

#endif
