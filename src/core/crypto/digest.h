/* digest - SHA-1 and SHA-256, from OpenSSL. */
#ifndef MOAT_CORE_CRYPTO_DIGEST_H
#define MOAT_CORE_CRYPTO_DIGEST_H

#include "core/base/slice.h"

#define DIGEST_SHA1_LEN   20
#define DIGEST_SHA256_LEN 32

void digest_sha1(struct slice in, uint8_t out[DIGEST_SHA1_LEN]);
void digest_sha256(struct slice in, uint8_t out[DIGEST_SHA256_LEN]);

/* HMAC-SHA-256 (RFC 2104). */
void digest_hmac(struct slice key, struct slice in, uint8_t out[DIGEST_SHA256_LEN]);

/* The same for many messages with one key, at a fraction of the cost. */
struct digest_key;
struct digest_key *digest_key_new(struct slice key);
void digest_key_hmac(struct digest_key *k, struct slice in, uint8_t out[DIGEST_SHA256_LEN]);
void digest_key_free(struct digest_key *k); /* wipes the key; accepts NULL */

/* An incremental SHA-256 computation. */
struct digest;
struct digest *digest_begin(void);
void digest_add(struct digest *d, struct slice in);
void digest_end(struct digest *d, uint8_t out[DIGEST_SHA256_LEN]); /* frees d */
/* Like digest_end, but keep d, and begin a new computation in it. */
void digest_restart(struct digest *d, uint8_t out[DIGEST_SHA256_LEN]);
void digest_abandon(struct digest *d); /* frees d without a result; accepts NULL */

#endif
