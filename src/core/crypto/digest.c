/* Incremental digests use OpenSSL's older SHA256 functions. The EVP functions allocate memory for
 * each message, which costs about as much as hashing a line of the audit log. */
#define OPENSSL_SUPPRESS_DEPRECATED

#include "core/crypto/digest.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

static void digest(const EVP_MD *md, struct slice in, uint8_t *out)
{
    int ok = EVP_Digest(in.n ? in.p : (const uint8_t *)"", in.n, out, NULL, md, NULL);
    must(ok == 1); /* only memory, or a crippled OpenSSL, can be the cause */
}

void digest_sha1(struct slice in, uint8_t out[DIGEST_SHA1_LEN])
{
    digest(EVP_sha1(), in, out);
}

void digest_sha256(struct slice in, uint8_t out[DIGEST_SHA256_LEN])
{
    digest(EVP_sha256(), in, out);
}

void digest_hmac(struct slice key, struct slice in, uint8_t out[DIGEST_SHA256_LEN])
{
    unsigned n = 0;
    const unsigned char *done =
        HMAC(EVP_sha256(), key.n ? key.p : (const uint8_t *)"", (int)key.n, in.p, in.n, out, &n);
    must(done && n == DIGEST_SHA256_LEN);
}

struct digest {
    SHA256_CTX context;
};

struct digest *digest_begin(void)
{
    struct digest *d = mem_alloc(sizeof(*d));
    int ok = SHA256_Init(&d->context);
    must(ok == 1);
    return d;
}

void digest_add(struct digest *d, struct slice in)
{
    int ok = SHA256_Update(&d->context, in.p, in.n);
    must(ok == 1);
}

void digest_end(struct digest *d, uint8_t out[DIGEST_SHA256_LEN])
{
    digest_restart(d, out);
    digest_abandon(d);
}

void digest_restart(struct digest *d, uint8_t out[DIGEST_SHA256_LEN])
{
    int ok = SHA256_Final(out, &d->context) && SHA256_Init(&d->context);
    must(ok == 1);
}

void digest_abandon(struct digest *d)
{
    if (d)
        explicit_bzero(d, sizeof(*d)); /* the input may be a secret */
    free(d);
}
