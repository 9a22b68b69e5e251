#include "ssh/proto/sign.h"

#include "core/base/must.h"
#include "core/crypto/digest.h"
#include "core/x509/evp.h"
#include "ssh/proto/wire.h"

#include <openssl/ecdsa.h>
#include <openssl/err.h>

#define SIGNATURE_MAX (PKI_RSA_BITS_MAX / 8)
#define NUMBER_MAX    68 /* maximum bytes of an ECDSA r or s; fits P-521 */
#define TOKEN_STATE   5  /* bytes of flags and counter in a FIDO signature */

static const struct algorithm {
    const char *name;
    enum pki_key_type kind;
    unsigned bits;
    const char *digest; /* NULL for Ed25519, which hashes internally */
    bool on_token;
} algorithms[] = {
    {"ssh-ed25519", PKI_ED25519, 0, NULL},
    {"ecdsa-sha2-nistp256", PKI_ECDSA, 256, "SHA256"},
    {"ecdsa-sha2-nistp384", PKI_ECDSA, 384, "SHA384"},
    {"ecdsa-sha2-nistp521", PKI_ECDSA, 521, "SHA512"},
    {"rsa-sha2-512", PKI_RSA, 0, "SHA512"},
    {"rsa-sha2-256", PKI_RSA, 0, "SHA256"},
    {"sk-ssh-ed25519@openssh.com", PKI_ED25519, 0, NULL, true},
    {"sk-ecdsa-sha2-nistp256@openssh.com", PKI_ECDSA, 256, "SHA256", true},
};

static const struct algorithm *find_algorithm(struct slice name)
{
    for (size_t i = 0; i < ARRAY_LEN(algorithms); i++)
        if (slice_eq(name, slice_str(algorithms[i].name)))
            return &algorithms[i];
    return NULL;
}

/* Convert an ECDSA signature from OpenSSL's DER to SSH's two mpints (RFC 5656 section 3.1.2). */
static void write_pair(struct slice der, struct buf *out)
{
    const uint8_t *p = der.p;
    ECDSA_SIG *pair = d2i_ECDSA_SIG(NULL, &p, (long)der.n);
    must(pair);
    const BIGNUM *numbers[] = {ECDSA_SIG_get0_r(pair), ECDSA_SIG_get0_s(pair)};
    struct buf both = {0};
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        uint8_t bytes[NUMBER_MAX];
        ssh_wr_number(&both, slice_of(bytes, (size_t)BN_bn2bin(numbers[i], bytes)));
    }
    ssh_wr_string(out, buf_slice(&both));
    buf_fini(&both);
    ECDSA_SIG_free(pair);
}

static bool read_pair(struct slice in, uint8_t **der, size_t *n)
{
    struct rd r = {.in = in};
    struct slice first = ssh_rd_string(&r);
    struct slice second = ssh_rd_string(&r);
    if (rd_done(&r) != RC_OK || first.n > NUMBER_MAX || second.n > NUMBER_MAX)
        return false;
    ECDSA_SIG *pair = ECDSA_SIG_new();
    int ok = ECDSA_SIG_set0(pair, BN_bin2bn(first.p, (int)first.n, NULL),
                            BN_bin2bn(second.p, (int)second.n, NULL));
    int len = ok ? i2d_ECDSA_SIG(pair, der) : 0;
    ECDSA_SIG_free(pair);
    *n = len > 0 ? (size_t)len : 0;
    return len > 0;
}

void ssh_sign(const struct pki_key *key, struct slice data, struct buf *out)
{
    for (size_t i = 0; !ssh_sign_by(key, algorithms[i].name, data, out); i++)
        must(i + 1 < ARRAY_LEN(algorithms));
}

bool ssh_sign_by(const struct pki_key *key, const char *algorithm, struct slice data,
                 struct buf *out)
{
    enum pki_key_type kind = pki_key_type(key);
    const struct algorithm *by = find_algorithm(slice_str(algorithm));
    uint8_t made[SIGNATURE_MAX];
    size_t n = sizeof(made);
    if (!by || by->on_token || by->kind != kind || (by->bits && by->bits != pki_key_bits(key)))
        return false;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    int ok = EVP_DigestSignInit_ex(ctx, NULL, by->digest, NULL, NULL, pki_evp(key), NULL) == 1 &&
             EVP_DigestSign(ctx, made, &n, data.p, data.n) == 1;
    must(ok);
    EVP_MD_CTX_free(ctx);
    ssh_wr_string(out, slice_str(by->name));
    if (kind == PKI_ECDSA)
        write_pair(slice_of(made, n), out);
    else
        ssh_wr_string(out, slice_of(made, n));
    return true;
}

uint8_t ssh_signature_flags(struct slice signature)
{
    struct rd r = {.in = signature};
    (void)ssh_rd_string(&r);
    (void)ssh_rd_string(&r);
    return rd_u8(&r);
}

bool ssh_signature_is_by(struct slice signature, const char *algorithm)
{
    return slice_eq(ssh_rd_string(&(struct rd){.in = signature}), slice_str(algorithm));
}

static bool is_good(const struct pki_key *key, const struct algorithm *by, struct slice data,
                    struct slice signature)
{
    uint8_t *der = NULL;
    uint8_t padded[SIGNATURE_MAX + 1];
    size_t full = (pki_key_bits(key) + 7) / 8;
    /* RFC 8332 3: some implementations leave out the leading zeros of an RSA signature. */
    if (by->kind == PKI_RSA && signature.n > 0 && signature.n < full && full <= sizeof(padded)) {
        memset(padded, 0, full - signature.n);
        memcpy(padded + full - signature.n, signature.p, signature.n);
        signature = slice_of(padded, full);
    }
    if (by->kind == PKI_ECDSA) {
        size_t n = 0;
        if (!read_pair(signature, &der, &n))
            return false;
        signature = slice_of(der, n);
    }
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool good =
        EVP_DigestVerifyInit_ex(ctx, NULL, by->digest, NULL, NULL, pki_evp(key), NULL) == 1 &&
        EVP_DigestVerify(ctx, signature.p, signature.n, data.p, data.n) == 1;
    EVP_MD_CTX_free(ctx);
    OPENSSL_free(der);
    ERR_clear_error();
    return good;
}

/* Build the message that a FIDO token signs: the hash of the application name, the flags and
 * counter, and the hash of the data. */
static struct slice as_token_signs(const struct ssh_key *key, struct slice state, struct slice data,
                                   struct buf *out)
{
    struct rd r = {.in = key->fields};
    struct slice application = {0};
    for (unsigned i = 0; i < key->type->fields; i++)
        application = ssh_rd_string(&r);
    digest_sha256(application, buf_extend(out, DIGEST_SHA256_LEN));
    buf_append_slice(out, state);
    digest_sha256(data, buf_extend(out, DIGEST_SHA256_LEN));
    return buf_slice(out);
}

enum rc ssh_verify(const struct ssh_key *key, struct slice data, struct slice signature)
{
    AUTO(buf_fini) struct buf wrapped = {0};
    struct rd r = {.in = signature};
    const struct algorithm *by = find_algorithm(ssh_rd_string(&r));
    struct slice made = ssh_rd_string(&r);
    struct slice state = rd_bytes(&r, by && by->on_token ? TOKEN_STATE : 0);
    struct pki_key *loaded = NULL;
    if (rd_done(&r) != RC_OK)
        return RC_INVALID;
    if (!by)
        return RC_UNSUPPORTED;
    if (by->kind != key->type->kind || by->bits != key->type->bits ||
        by->on_token != ssh_key_is_on_token(key))
        return RC_INVALID;
    if (by->on_token)
        data = as_token_signs(key, state, data, &wrapped);
    enum rc rc = ssh_key_load(key, &loaded, NULL);
    if (rc == RC_OK && !is_good(loaded, by, data, made))
        rc = RC_INVALID;
    pki_key_free(loaded);
    return rc;
}
