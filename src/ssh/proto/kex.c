#include "ssh/proto/kex.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/base/wr.h"
#include "core/crypto/digest.h"
#include "ssh/proto/mlkem.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#define AGREED       32u /* size of an X25519 or P-256 shared secret */
#define POINT_MAX    65u
#define UNCOMPRESSED 4

struct ssh_kex {
    EVP_PKEY *pair;
    bool hybrid;
    struct mlkem_key mlkem;
};

static bool is_hybrid(const char *method)
{
    return strcmp(method, "mlkem768x25519-sha256") == 0;
}

static EVP_PKEY *pair_new(const char *method, struct buf *share)
{
    uint8_t point[POINT_MAX];
    size_t n = 0;
    EVP_PKEY *pair = strcmp(method, "ecdh-sha2-nistp256") == 0
                         ? EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256")
                         : EVP_PKEY_Q_keygen(NULL, NULL, "X25519");
    must(pair && EVP_PKEY_get_octet_string_param(pair, OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY, point,
                                                 sizeof(point), &n) == 1);
    buf_append(share, point, n);
    return pair;
}

/* Compute the ECDH shared secret. OpenSSL rejects points that are not on the curve, and an all-zero
 * result (RFC 8731 section 3). */
static bool agree(EVP_PKEY *pair, struct slice point, uint8_t out[AGREED])
{
    if (point.n != AGREED && (point.n != POINT_MAX || point.p[0] != UNCOMPRESSED))
        return false;
    size_t n = AGREED;
    EVP_PKEY *theirs = EVP_PKEY_new();
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_pkey(NULL, pair, NULL);
    must(theirs && ctx);
    bool ok = EVP_PKEY_copy_parameters(theirs, pair) == 1 &&
              EVP_PKEY_set1_encoded_public_key(theirs, point.p, point.n) == 1 &&
              EVP_PKEY_derive_init(ctx) == 1 && EVP_PKEY_derive_set_peer(ctx, theirs) == 1 &&
              EVP_PKEY_derive(ctx, out, &n) == 1 && n == AGREED;
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(theirs);
    ERR_clear_error();
    return ok;
}

/* Compute and encode the shared secret K. For plain ECDH, K is an mpint. For the hybrid method, K
 * is a string: the SHA-256 hash of both secrets. */
static enum rc conclude(EVP_PKEY *pair, struct slice point, const uint8_t *of_mlkem,
                        struct ssh_secret *out)
{
    uint8_t both[MLKEM_SEED + AGREED] = {0};
    size_t at = MLKEM_SEED;
    if (!agree(pair, point, both + at))
        return RC_INVALID;
    if (of_mlkem) {
        memcpy(both, of_mlkem, MLKEM_SEED);
        digest_sha256(slice_of(both, sizeof(both)), out->bytes + 4);
    } else {
        while (at + 1 < sizeof(both) && both[at] == 0)
            at++;
        at -= both[at] >> 7; /* an mpint is signed: keep a leading zero if the top bit is set */
        memcpy(out->bytes + 4, both + at, sizeof(both) - at);
    }
    store_u32_big(out->bytes, (uint32_t)(sizeof(both) - at));
    out->n = 4 + sizeof(both) - at;
    secret_wipe(both, sizeof(both));
    return RC_OK;
}

struct ssh_kex *ssh_kex_begin(const char *method, struct buf *share)
{
    struct ssh_kex *kex = mem_zalloc(sizeof(*kex));
    kex->hybrid = is_hybrid(method);
    if (kex->hybrid) {
        uint8_t seeds[2 * MLKEM_SEED];
        must(RAND_priv_bytes(seeds, sizeof(seeds)) == 1);
        mlkem_generate(seeds, seeds + MLKEM_SEED, &kex->mlkem);
        secret_wipe(seeds, sizeof(seeds));
        buf_append(share, kex->mlkem.ek, MLKEM_PUBLIC);
    }
    kex->pair = pair_new(method, share);
    return kex;
}

static bool encapsulate(struct slice theirs, struct buf *share, uint8_t shared[MLKEM_SEED])
{
    uint8_t m[MLKEM_SEED];
    must(RAND_priv_bytes(m, sizeof(m)) == 1);
    bool ok = theirs.n == MLKEM_PUBLIC + AGREED &&
              mlkem_encapsulate(theirs.p, m, buf_extend(share, MLKEM_CIPHERTEXT), shared);
    secret_wipe(m, sizeof(m));
    return ok;
}

enum rc ssh_kex_answer(const char *method, struct slice theirs, struct buf *share,
                       struct ssh_secret *out)
{
    uint8_t shared[MLKEM_SEED];
    bool hybrid = is_hybrid(method);
    if (hybrid && !encapsulate(theirs, share, shared))
        return RC_INVALID;
    EVP_PKEY *pair = pair_new(method, share);
    enum rc rc = hybrid ? conclude(pair, slice_skip(theirs, MLKEM_PUBLIC), shared, out)
                        : conclude(pair, theirs, NULL, out);
    EVP_PKEY_free(pair);
    secret_wipe(shared, sizeof(shared));
    return rc;
}

enum rc ssh_kex_finish(const struct ssh_kex *kex, struct slice theirs, struct ssh_secret *out)
{
    uint8_t shared[MLKEM_SEED];
    if (!kex->hybrid)
        return conclude(kex->pair, theirs, NULL, out);
    if (theirs.n != MLKEM_CIPHERTEXT + AGREED)
        return RC_INVALID;
    mlkem_decapsulate(&kex->mlkem, theirs.p, shared);
    enum rc rc = conclude(kex->pair, slice_skip(theirs, MLKEM_CIPHERTEXT), shared, out);
    secret_wipe(shared, sizeof(shared));
    return rc;
}

void ssh_kex_free(struct ssh_kex *kex)
{
    if (!kex)
        return;
    EVP_PKEY_free(kex->pair);
    secret_wipe(kex, sizeof(*kex));
    free(kex);
}

static void expand(const struct ssh_secret *secret, const uint8_t *hash, struct slice more,
                   uint8_t *out)
{
    struct digest *d = digest_begin();
    digest_add(d, slice_of(secret->bytes, secret->n));
    digest_add(d, slice_of(hash, SSH_HASH_LEN));
    digest_add(d, more);
    digest_end(d, out);
}

void ssh_kex_derive(const struct ssh_secret *secret, const uint8_t hash[SSH_HASH_LEN],
                    const uint8_t session_id[SSH_HASH_LEN], bool to_server, struct ssh_keys *out)
{
    _Static_assert(SSH_SECRET_MAX == 2 * SSH_HASH_LEN, "two rounds make a key");
    uint8_t *const keys[] = {out->iv, out->key, out->mac};
    uint8_t label[1 + SSH_HASH_LEN];
    memcpy(label + 1, session_id, SSH_HASH_LEN);
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        label[0] = (uint8_t)(to_server ? "ACE" : "BDF")[i];
        expand(secret, hash, slice_of(label, sizeof(label)), keys[i]);
        expand(secret, hash, slice_of(keys[i], SSH_HASH_LEN), keys[i] + SSH_HASH_LEN);
    }
}
