/* A private key comes back as it was written, or not at all; bcrypt-pbkdf is OpenBSD's. The files
 * of ssh-keygen are read in tests/integration/ssh/test_ssh_keys.py. */
#include "ssh/proto/private.h"

#include "core/base/base64.h"
#include "ssh/proto/bcrypt.h"
#include "ssh/proto/sign.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define BEGIN "-----BEGIN OPENSSH PRIVATE KEY-----\n"
#define END   "-----END OPENSSH PRIVATE KEY-----\n"

/* From OpenBSD's regress/lib/libutil/bcrypt_pbkdf. */
static void the_published_vectors_hold(void **state)
{
    static const struct {
        uint32_t rounds;
        struct slice passphrase;
        struct slice salt;
        const char *key;
    } vectors[] = {
        {4, SLICE_INIT("password"), SLICE_INIT("salt"),
         "5bbf0cc293587f1c3635555c27796598d47e579071bf427e9d8fbe842aba34d9"},
        {4, SLICE_INIT("password"), SLICE_INIT("\0"), "c12b566235eee04c212598970a579a67"},
        {4, SLICE_INIT("pass\0word"), SLICE_INIT("sa\0lt"), "4ba4ac3925c0e8d7f0cdb6bb1684a56f"},
        {8, SLICE_INIT("password"), SLICE_INIT("salt"),
         "e1367ec5151a33faac4cc1c144cd23fa15d5548493ecc99b9b5d9c0d3b27bec7"
         "6227ea66088b849b20ab7aa478010246e74bba51723fefa9f9474d6508845e8d"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(vectors); i++) {
        AUTO(buf_fini) struct buf hex = {0};
        uint8_t key[64];
        size_t n = strlen(vectors[i].key) / 2;
        ssh_bcrypt_pbkdf(vectors[i].passphrase, vectors[i].salt, vectors[i].rounds, key, n);
        for (size_t k = 0; k < n; k++)
            buf_printf(&hex, "%02x", key[k]);
        assert_memory_equal(hex.p, vectors[i].key, 2 * n);
    }
}

/* If it can be read, then it signs for this blob. */
static bool is_read(struct slice text, struct slice blob)
{
    AUTO(buf_fini) struct buf signature = {0};
    struct pki_key *key;
    struct ssh_key public;
    if (ssh_private_read(text, NULL, &key, NULL) != RC_OK)
        return false;
    ssh_sign(key, blob, &signature);
    assert_int_equal(ssh_key_parse(blob, &public, NULL), RC_OK);
    assert_int_equal(ssh_verify(&public, blob, buf_slice(&signature)), RC_OK);
    pki_key_free(key);
    return true;
}

static bool is_read_armored(struct slice bytes, struct slice blob)
{
    AUTO(buf_fini) struct buf text = {0};
    buf_append_str(&text, BEGIN);
    base64_encode(bytes, &text);
    buf_append_str(&text, END);
    return is_read(buf_slice(&text), blob);
}

static void damage(struct slice text, struct slice blob, size_t step)
{
    AUTO(buf_fini) struct buf letters = {0};
    AUTO(buf_fini) struct buf bytes = {0};
    for (size_t i = strlen(BEGIN); i < text.n - strlen(END); i++)
        buf_append(&letters, text.p + i, text.p[i] != '\n');
    assert_int_equal(base64_decode(buf_slice(&letters), &bytes), RC_OK);
    assert_true(is_read_armored(buf_slice(&bytes), blob));
    for (size_t n = 0; n < bytes.n; n++)
        assert_false(is_read_armored(slice_of(bytes.p, n), blob));
    for (size_t i = 0; i < bytes.n; i += step) {
        bytes.p[i] ^= 1;
        (void)is_read_armored(buf_slice(&bytes), blob);
        bytes.p[i] ^= 1;
    }
}

static void a_damaged_file_never_gives_another_key(void **state)
{
    (void)state;
    for (enum pki_key_type kind = PKI_RSA; kind < PKI_OTHER_KEY; kind++) {
        AUTO(buf_fini) struct buf text = {0};
        AUTO(buf_fini) struct buf pem = {0};
        AUTO(buf_fini) struct buf blob = {0};
        struct pki_key *key;
        assert_int_equal(pki_key_new(kind, kind == PKI_RSA ? 2048 : 256, &key, NULL), RC_OK);
        ssh_private_write(key, "a comment", &text);
        pki_key_write(key, &pem);
        assert_int_equal(ssh_private_public(buf_slice(&text), &blob, NULL), RC_OK);
        assert_true(is_read(buf_slice(&text), buf_slice(&blob)));
        assert_true(is_read(buf_slice(&pem), buf_slice(&blob)));
        damage(buf_slice(&text), buf_slice(&blob), kind == PKI_RSA ? 37 : 1);
        pki_key_free(key);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_published_vectors_hold),
        cmocka_unit_test(a_damaged_file_never_gives_another_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
