/* jwt - creates and verifies JSON Web Tokens that are compatible with etcd's.
 *
 * Tokens follow RFC 7519, with the algorithms of RFC 7518 (RS, PS, ES, HS) and EdDSA (RFC 8037).
 * The claims are `username`, `revision` (the auth revision when the token was issued) and `exp`
 * (Unix time). Only the configured algorithm is accepted, regardless of the token's header. */
#ifndef MOAT_CORE_CRYPTO_JWT_H
#define MOAT_CORE_CRYPTO_JWT_H

#include "core/base/buf.h"
#include "core/base/err.h"

#define JWT_BYTES_MAX (16u << 10) /* longer tokens are rejected */

struct jwt;

struct jwt_options {
    const char *method;      /* the algorithm, such as "RS256" */
    struct slice public_key; /* PEM; if empty, it is derived from the private key */
    /* PEM, or the raw secret for HS algorithms. If empty, tokens can be verified but not signed. */
    struct slice private_key;
    uint64_t ttl_s;
};

/* Create a token signer and verifier. opt is not used after the call. */
MUST_USE enum rc jwt_new(const struct jwt_options *opt, struct jwt **out, struct err *err);
void jwt_free(struct jwt *j);

bool jwt_may_sign(const struct jwt *j);

/* Append a signed token. This takes about a millisecond and may run on any thread. Returns
 * RC_UNSUPPORTED if there is no private key or the user name is not UTF-8. */
MUST_USE enum rc jwt_sign(const struct jwt *j, struct slice user, uint64_t revision, uint64_t now_s,
                          struct buf *out);

struct jwt_claims {
    struct buf user; /* freed by the caller */
    uint64_t revision;
    uint64_t expires_s; /* UINT64_MAX if the token never expires */
};

/* Verify a token, on any thread. Returns RC_PERMISSION if the signature is wrong or the token is
 * not valid at now_s, and RC_MALFORMED if it is not a JWT or lacks a required claim. out is set
 * only on RC_OK. */
MUST_USE enum rc jwt_verify(const struct jwt *j, struct slice token, uint64_t now_s,
                            struct jwt_claims *out);

#endif
