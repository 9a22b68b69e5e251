/* paths - builds certification paths (RFC 5280, section 6) from a certificate to a trusted one.
 *
 * OpenSSL builds only one path. Without an authority key identifier it picks the first CA with the
 * right name, and it treats a certificate with the same subject as its CA as self-signed. Go, and
 * therefore etcd, tries every CA with that name. This module builds the paths, and OpenSSL
 * validates each one. */
#ifndef MOAT_CORE_CRYPTO_PATHS_H
#define MOAT_CORE_CRYPTO_PATHS_H

#include <openssl/x509.h>
#include <stdbool.h>

#define PATHS_LENGTH_MAX 16  /* maximum certificates in one path */
#define PATHS_STEPS_MAX  100 /* maximum candidate issuers per search, as in Go */

struct paths_search {
    X509_STORE *trusted;           /* trust anchors, which need not be self-signed */
    const STACK_OF(X509) *offered; /* untrusted intermediates, in any order; may be NULL */
    /* Called with each path, from the leaf to the trusted certificate. The path is valid only
     * during the call, and only its issuer and subject names have been matched. Return true to stop
     * the search. */
    bool (*visit)(void *arg, STACK_OF(X509) *path);
    void *arg;
};

/* Visit the paths of a certificate, the most likely first. Returns true if `visit` stopped the
 * search. */
bool paths_search(const struct paths_search *search, X509 *leaf);

/* Return true if exactly this certificate is in the store. */
bool paths_is_trusted(X509_STORE *trusted, X509 *x);

/* Return the index of a certificate in the path that the store rejects for a use such as
 * X509_TRUST_SSL_CLIENT (openssl x509 -addreject), or -1 if there is none. */
int paths_find_rejected(X509_STORE *trusted, const STACK_OF(X509) *path, int use);

/* Validate signatures, basic constraints, name constraints, critical extensions, and the strength
 * of keys and digests for an OpenSSL security level. Dates and extended key usages are not checked.
 * Returns X509_V_OK, or an error with the index of the faulty certificate in *depth. */
int paths_validate(STACK_OF(X509) *path, int security_level, int *depth);

/* Return true if each certificate in the path is signed by the next one. If not, the names match
 * only by chance, and the path's other errors are meaningless. */
bool paths_is_signed(const STACK_OF(X509) *path);

#endif
