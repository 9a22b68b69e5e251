/* SSH public keys, for all inputs. OpenSSL is assumed to fail only for an invalid key. */
#include "lib/ssh_keys.h"

STUBS(ssh_rd_string);

#define LOOP_ssh_key_bits_1 INDUCTION(true, havoc_slice(&n))

#include "ssh/proto/key.c"

/* ---- OpenSSL ---- */

/* These get only OpenSSL's own objects, and no bytes of the key. */
IGNORES(OSSL_PARAM_BLD_new, OSSL_PARAM_BLD_free, BN_free, ERR_clear_error, EVP_PKEY_get_bits,
        EVP_PKEY_free);

/* The real function asks whether OpenSSL provides the algorithm, and fails only through err_set. */
enum rc pki_key_check_type(enum pki_key_type type, struct err *err)
{
    return any_bool() ? RC_OK : any_error(err);
}

void digest_sha256(struct slice in, uint8_t out[DIGEST_SHA256_LEN])
{
    CHECK(is_slice(in));
    overwrite(out, DIGEST_SHA256_LEN);
}

int OSSL_PARAM_BLD_push_utf8_string(OSSL_PARAM_BLD *of, const char *name, const char *s, size_t n)
{
    CHECK(is_string(s) && n == 0);
    return 1;
}

int OSSL_PARAM_BLD_push_octet_string(OSSL_PARAM_BLD *of, const char *name, const void *p, size_t n)
{
    CHECK(can_read(p, n));
    return 1;
}

int OSSL_PARAM_BLD_push_BN(OSSL_PARAM_BLD *of, const char *name, const BIGNUM *number)
{
    return 1;
}

BIGNUM *BN_bin2bn(const unsigned char *p, int n, BIGNUM *into)
{
    CHECK(n >= 0 && can_read(p, n) && !into);
    return (BIGNUM *)any_bytes(1);
}

EVP_PKEY *pki_evp_build(const char *algorithm, OSSL_PARAM_BLD *of, int selection)
{
    return any_bool() ? (EVP_PKEY *)any_bytes(1) : NULL;
}

EVP_PKEY *EVP_PKEY_new_raw_public_key(int type, ENGINE *e, const unsigned char *p, size_t n)
{
    CHECK(can_read(p, n));
    return any_bool() ? (EVP_PKEY *)any_bytes(1) : NULL;
}

/* ---- Proofs ---- */

void prove_type(void)
{
    PLANTED("ssh/proto/key.c", "i < ARRAY_LEN(types)", "i <= ARRAY_LEN(types)");
    const struct ssh_key_type *type = ssh_key_type_find(any_slice(), any_bool());
    CHECK(!type || is_key_type(type));
    REACH(type && type->fields == KEY_FIELDS_MAX);
}

void prove_parse(void)
{
    STUBS(ssh_key_type_find, err_set);
    UNWIND(ssh_key_parse, 4);
    PLANTED("ssh/proto/key.c", "name.n < 64 ? name.n : 64", "64");
    struct ssh_key key;
    struct err err = {0};
    enum rc rc = ssh_key_parse(any_slice(), &key, &err);
    CHECK(rc == RC_OK || err.rc != RC_OK);
    CHECK(rc != RC_OK || is_key(&key));
    REACH(rc == RC_OK);
}

void prove_bits(void)
{
    STUBS(slice_skip);
    PLANTED("ssh/proto/key.c", "n.n > 0 && n.p[0] == 0", "n.p[0] == 0");
    struct ssh_key key = any_key();
    bool is_largest = ssh_key_bits(&key) == PKI_RSA_BITS_MAX;
    REACH(is_largest);
}

void prove_load(void)
{
    STUBS(ssh_key_bits, err_set);
    PLANTED("ssh/proto/key.c", "number.n > 1 && ", "");
    struct ssh_key key = any_key();
    struct pki_key *loaded = NULL;
    struct err err = {0};
    enum rc rc = ssh_key_load(&key, &loaded, &err);
    CHECK(rc == RC_OK || err.rc != RC_OK);
    CHECK((rc == RC_OK) == (loaded != NULL));
    REACH(rc == RC_OK && key.type->kind == PKI_RSA);
    REACH(rc == RC_OK && key.type->kind == PKI_ECDSA);
}

/* The fingerprint's base64 text has no terminator, so all of the "%.43s" must be readable. */
int stub_snprintf(char *out, size_t size, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    CHECK(can_read(va_arg(args, const char *), 43));
    va_end(args);
    return print_anything(out, size);
}

void prove_fingerprint(void)
{
    STUBS(snprintf);
    PLANTED("ssh/proto/key.c", "slice_of(hash, sizeof(hash))", "slice_of(hash, DIGEST_SHA1_LEN)");
    struct ssh_key key = any_key();
    char text[SSH_FINGERPRINT_MAX];
    const char *fingerprint = ssh_key_fingerprint(&key, text);
    const char *label = ssh_key_label(&key);
    CHECK(is_string(fingerprint) && is_string(label));
    REACH(key.fields.n > 0);
}
