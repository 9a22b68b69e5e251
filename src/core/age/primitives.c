#include "core/age/primitives.h"

#include "core/base/buf.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/crypto/digest.h"

#include <openssl/err.h>
#include <openssl/evp.h>

void seal_x25519_public(const uint8_t secret[SEAL_KEY_LEN], uint8_t out[SEAL_KEY_LEN])
{
    size_t n = SEAL_KEY_LEN;
    EVP_PKEY *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, secret, SEAL_KEY_LEN);
    must(key && EVP_PKEY_get_raw_public_key(key, out, &n) == 1);
    EVP_PKEY_free(key);
}

bool seal_x25519(const uint8_t secret[SEAL_KEY_LEN], const uint8_t peer[SEAL_KEY_LEN],
                 uint8_t out[SEAL_KEY_LEN])
{
    size_t n = SEAL_KEY_LEN;
    EVP_PKEY *ours = EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, secret, SEAL_KEY_LEN);
    EVP_PKEY *theirs = EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, NULL, peer, SEAL_KEY_LEN);
    must(ours && theirs);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new(ours, NULL);
    must(ctx && EVP_PKEY_derive_init(ctx) == 1);
    /* OpenSSL fails if the result is all zeros (RFC 7748 6.1). */
    bool ok = EVP_PKEY_derive_set_peer(ctx, theirs) == 1 && EVP_PKEY_derive(ctx, out, &n) == 1;
    if (!ok)
        ERR_clear_error();
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(theirs);
    EVP_PKEY_free(ours);
    return ok;
}

/* One block of output is enough, so the expansion is a single HMAC. */
void seal_hkdf(struct slice secret, struct slice salt, const char *info, uint8_t out[SEAL_KEY_LEN])
{
    static const uint8_t no_salt[DIGEST_SHA256_LEN];
    uint8_t extracted[DIGEST_SHA256_LEN];
    AUTO(buf_fini) struct buf block = {0};
    digest_hmac(salt.n > 0 ? salt : slice_of(no_salt, sizeof(no_salt)), secret, extracted);
    buf_append_str(&block, info);
    buf_append_u8(&block, 1);
    digest_hmac(slice_of(extracted, sizeof(extracted)), buf_slice(&block), out);
    secret_wipe(extracted, sizeof(extracted));
}

void seal_encrypt(const uint8_t key[SEAL_KEY_LEN], const uint8_t nonce[SEAL_NONCE_LEN],
                  struct slice plain, uint8_t *out)
{
    int n;
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    must(ctx && EVP_EncryptInit_ex(ctx, EVP_chacha20_poly1305(), NULL, key, nonce) == 1);
    must(plain.n == 0 || EVP_EncryptUpdate(ctx, out, &n, plain.p, (int)plain.n) == 1);
    must(EVP_EncryptFinal_ex(ctx, out + plain.n, &n) == 1);
    must(EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, SEAL_TAG_LEN, out + plain.n) == 1);
    EVP_CIPHER_CTX_free(ctx);
}

bool seal_decrypt(const uint8_t key[SEAL_KEY_LEN], const uint8_t nonce[SEAL_NONCE_LEN],
                  struct slice encrypted, uint8_t *out)
{
    uint8_t tag[SEAL_TAG_LEN];
    int n;
    if (encrypted.n < SEAL_TAG_LEN)
        return false;
    size_t size = encrypted.n - SEAL_TAG_LEN;
    memcpy(tag, encrypted.p + size, sizeof(tag));
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    must(ctx && EVP_DecryptInit_ex(ctx, EVP_chacha20_poly1305(), NULL, key, nonce) == 1);
    must(EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, SEAL_TAG_LEN, tag) == 1);
    must(size == 0 || EVP_DecryptUpdate(ctx, out, &n, encrypted.p, (int)size) == 1);
    bool ok = EVP_DecryptFinal_ex(ctx, out + size, &n) == 1;
    EVP_CIPHER_CTX_free(ctx);
    return ok;
}
