/* evp - casts between struct pki_key and OpenSSL's EVP_PKEY, for folders that use OpenSSL
 * directly. */
#ifndef MOAT_CORE_X509_EVP_H
#define MOAT_CORE_X509_EVP_H

#include "core/x509/key.h"

#include <openssl/evp.h>

static inline EVP_PKEY *pki_evp(const struct pki_key *key)
{
    union {
        const struct pki_key *ours;
        EVP_PKEY *theirs;
    } of = {key};
    return of.theirs;
}

static inline struct pki_key *pki_key_of(EVP_PKEY *key)
{
    return (struct pki_key *)(void *)key;
}

/* selection is EVP_PKEY_PUBLIC_KEY or EVP_PKEY_KEYPAIR. Returns NULL for invalid parameters. */
EVP_PKEY *pki_evp_build(const char *algorithm, OSSL_PARAM_BLD *of, int selection);

#endif
