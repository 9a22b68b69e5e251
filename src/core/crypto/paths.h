/* paths - certification paths (RFC 5280, section 6): the ways from a certificate to a trusted one.
 *
 * OpenSSL builds one path. Without an authority key identifier it picks the first CA of the right
 * name, and it takes a certificate that has its CA's subject for a self-signed one. Go, and so
 * etcd, tries every CA of that name. So paths are built here, and OpenSSL validates each. */
#ifndef MOAT_CORE_CRYPTO_PATHS_H
#define MOAT_CORE_CRYPTO_PATHS_H

#include <openssl/x509.h>
#include <stdbool.h>

#define PATHS_LENGTH_MAX 16  /* certificates in one path */
#define PATHS_STEPS_MAX  100 /* possible issuers that one search tries; Go's limit */

struct paths_search {
    X509_STORE *trusted;           /* each certificate in it ends a path, self-signed or not */
    const STACK_OF(X509) *offered; /* untrusted intermediates, in any order; may be NULL */
    /* Gets each path, from the leaf to the trusted certificate, borrowed for the call. Only the
     * names in it are known to fit together. True ends the search. */
    bool (*visit)(void *arg, STACK_OF(X509) *path);
    void *arg;
};

/* Visit the paths of a certificate, the likeliest first. True: a visit has ended the search. */
bool paths_search(const struct paths_search *search, X509 *leaf);

/* Is exactly this certificate in the store? */
bool paths_is_trusted(X509_STORE *trusted, X509 *x);

/* The position of a certificate that the store marks as rejected for a use such as
 * X509_TRUST_SSL_CLIENT (openssl x509 -addreject); -1: there is none. */
int paths_find_rejected(X509_STORE *trusted, const STACK_OF(X509) *path, int use);

/* Validate signatures, basic constraints, name constraints, critical extensions, and the strength
 * of keys and digests for OpenSSL's security level; not dates and not extended key usages. Returns
 * X509_V_OK, or an error with the position of the certificate at fault in *depth. */
int paths_validate(STACK_OF(X509) *path, int security_level, int *depth);

/* Is each certificate signed by the next one? If not, the path is a coincidence of names, and its
 * other faults mean nothing. */
bool paths_is_signed(const STACK_OF(X509) *path);

#endif
