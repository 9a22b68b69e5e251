/* Keys are read as OpenSSH writes them, and what is none says what it is instead. */
#include "ssh/proto/key.h"

#include "vectors.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static enum rc read_key(const char *text, struct buf *blob, struct ssh_key *out, struct err *err)
{
    enum rc rc = ssh_line_read(slice_str(text), blob, err);
    return rc == RC_OK ? ssh_key_parse(buf_slice(blob), out, err) : rc;
}

static void each_kind_comes_back_as_it_was(void **state)
{
    static const struct {
        enum pki_key_type type;
        unsigned bits;
        const char *name;
    } kinds[] = {{PKI_ED25519, 0, "ssh-ed25519"},
                 {PKI_ECDSA, 256, "ecdsa-sha2-nistp256"},
                 {PKI_ECDSA, 384, "ecdsa-sha2-nistp384"},
                 {PKI_ECDSA, 521, "ecdsa-sha2-nistp521"},
                 {PKI_RSA, 2048, "ssh-rsa"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct pki_key *made = NULL;
        struct pki_key *again = NULL;
        struct ssh_key key;
        struct buf blob = {0};
        struct buf line = {0};
        struct buf read = {0};
        assert_int_equal(pki_key_new(kinds[i].type, kinds[i].bits, &made, NULL), RC_OK);
        ssh_key_write(made, &blob);
        ssh_line_write(buf_slice(&blob), "ann@laptop", &line);
        buf_append_str(&line, "\r\n");
        assert_int_equal(ssh_line_read(buf_slice(&line), &read, NULL), RC_OK);
        assert_true(slice_eq(buf_slice(&read), buf_slice(&blob)));
        assert_int_equal(ssh_key_parse(buf_slice(&read), &key, NULL), RC_OK);
        assert_string_equal(key.type->name, kinds[i].name);
        assert_int_equal(ssh_key_load(&key, &again, NULL), RC_OK);
        assert_true(pki_key_same(made, again));
        for (size_t n = 0; n < blob.n; n++)
            assert_int_not_equal(ssh_key_parse(slice_of(blob.p, n), &key, NULL), RC_OK);
        pki_key_free(made);
        pki_key_free(again);
        buf_fini(&blob);
        buf_fini(&line);
        buf_fini(&read);
    }
}

static void what_is_no_key_says_what_it_is(void **state)
{
    static const char *const texts[][2] = {
        {"", "no OpenSSH public key found"},
        {"ssh-ed25519 AAAAB3NzaC1yc2E=\n", "no OpenSSH public key found"},
        {"-----BEGIN OPENSSH PRIVATE KEY-----\nAAAA\n", "the file contains a private key"},
        {"ssh-dss AAAAB3NzaC1kc3M=\n", "keys of type ssh-dss are not supported"},
        {"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5\n", "the key is malformed"},
        {vector_user, "expected a public key, but found a certificate"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct buf blob = {0};
        struct ssh_key key;
        struct err err = {0};
        assert_int_not_equal(read_key(texts[i][0], &blob, &key, &err), RC_OK);
        if (!strstr(err.text, texts[i][1]))
            fail_msg("%s: %s", texts[i][0], err.text);
        buf_fini(&blob);
    }
}

static void impossible_and_weak_keys_are_refused(void **state)
{
    struct pki_key *key = NULL;
    struct buf blob = {0};
    struct ssh_key read;
    struct err err = {0};
    (void)state;
    /* A point that is not on its curve. */
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &key, NULL), RC_OK);
    ssh_key_write(key, &blob);
    pki_key_free(key);
    key = NULL;
    blob.p[blob.n - 1] ^= 1;
    assert_int_equal(ssh_key_parse(buf_slice(&blob), &read, NULL), RC_OK);
    assert_int_equal(ssh_key_load(&read, &key, &err), RC_MALFORMED);
    buf_clear(&blob);
    /* An RSA key of 512 bits. */
    err = (struct err){0};
    buf_append_slice(&blob, SLICE_LIT("\0\0\0\7ssh-rsa\0\0\0\1\3\0\0\0\x41"));
    buf_append_u8(&blob, 0);
    for (int i = 0; i < 64; i++)
        buf_append_u8(&blob, 0xff);
    assert_int_equal(ssh_key_parse(buf_slice(&blob), &read, NULL), RC_OK);
    assert_int_equal(ssh_key_load(&read, &key, &err), RC_INVALID);
    assert_non_null(strstr(err.text, "an RSA key of 512 bits is too weak"));
    assert_null(key);
    buf_fini(&blob);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_comes_back_as_it_was),
        cmocka_unit_test(what_is_no_key_says_what_it_is),
        cmocka_unit_test(impossible_and_weak_keys_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
