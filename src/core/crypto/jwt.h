/* jwt - JSON Web Tokens, as etcd makes and accepts them.
 *
 * RFC 7519, with the algorithms of RFC 7518 (RS, PS, ES, HS) and EdDSA (RFC 8037). Claims:
 * `username`, `revision` (the auth revision when it was made) and `exp`, in seconds since 1970.
 * Only tokens with the configured algorithm are accepted, whatever their header says. */
#ifndef MOAT_CORE_CRYPTO_JWT_H
#define MOAT_CORE_CRYPTO_JWT_H

#include "core/base/buf.h"
#include "core/base/err.h"

#define JWT_BYTES_MAX (16u << 10) /* longer tokens are refused */

struct jwt;

struct jwt_options {
    const char *method;       /* "RS256" … */
    struct slice public_key;  /* PEM; empty: that of the private key */
    struct slice private_key; /* PEM; empty: tokens are checked, not made. HS: the secret itself */
    uint64_t ttl_s;
};

/* Nothing of opt is kept. */
MUST_USE enum rc jwt_new(const struct jwt_options *opt, struct jwt **out, struct err *err);
void jwt_free(struct jwt *j);

bool jwt_may_sign(const struct jwt *j);

/* Append a token. Any thread; takes a millisecond. RC_UNSUPPORTED: there is no private key, or the
 * user's name is not UTF-8. */
MUST_USE enum rc jwt_sign(const struct jwt *j, struct slice user, uint64_t revision, uint64_t now_s,
                          struct buf *out);

struct jwt_claims {
    struct buf user; /* the caller's to free */
    uint64_t revision;
    uint64_t expires_s; /* UINT64_MAX: never */
};

/* RC_OK: signed by us, and valid at now_s. RC_PERMISSION: not so. RC_MALFORMED: not a token, or a
 * required claim is missing. Any thread. out changes on RC_OK only. */
MUST_USE enum rc jwt_verify(const struct jwt *j, struct slice token, uint64_t now_s,
                            struct jwt_claims *out);

#endif
