/* path - finds every valid certification path (RFC 5280 6) from a certificate to a trusted one.
 *
 * OpenSSL stops at the first path; a caller that chooses among cross-signed CAs needs all of them.
 * As in Go, a trusted certificate need not be self-signed, and MD5 and SHA-1 signatures are
 * rejected. */
#ifndef MOAT_CORE_X509_PATH_H
#define MOAT_CORE_X509_PATH_H

#include "core/x509/chain.h"

#define PKI_PATH_MAX        16  /* maximum certificates in a path */
#define PKI_PATH_CHECKS_MAX 100 /* maximum signature checks per search, as in Go */

struct pki_path { /* does not own the certificates; the trusted one is last */
    const struct pki_cert *v[PKI_PATH_MAX];
    size_t n;
};

enum pki_path_result {
    PKI_PATH_FOUND,
    PKI_PATH_NO_ISSUER,
    PKI_PATH_EXPIRED,   /* a certificate has expired or is not yet valid */
    PKI_PATH_NAME,      /* a CA's name constraints forbid a name */
    PKI_PATH_LENGTH,    /* a CA's path length constraint is exceeded */
    PKI_PATH_EXTENSION, /* a critical extension is unknown */
};

struct pki_path_search {
    const struct pki_chain *trusted;
    const struct pki_chain *intermediates[2]; /* each may be NULL */
    int64_t now_s;
    void (*found)(void *arg, const struct pki_path *path);
    void *arg;
};

/* Call `found` for each valid path. If there is none, return the reason, and set err to a message
 * that names the certificate. */
enum pki_path_result pki_path_find(const struct pki_path_search *s, const struct pki_cert *cert,
                                   struct err *err);

/* Return true if issuer is a CA whose key signed cert. Names and dates are not checked. */
bool pki_path_is_link(const struct pki_cert *cert, const struct pki_cert *issuer);
bool pki_path_same(const struct pki_cert *a, const struct pki_cert *b);

#endif
